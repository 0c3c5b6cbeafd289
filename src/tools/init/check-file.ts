import { existsSync, readFileSync } from "node:fs"
import { resolve } from "node:path"
import { printProblems } from "../../config/problem.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { decodeText } from "../../core/model/decode-text.ts"
import type { Policy } from "../../core/model/policy.ts"
import { engineSocket } from "../../installation/local-providers.ts"
import { workingFiles } from "../../lib/commit-files.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { familyOf } from "../../preflight/throwaway/declared-services.ts"
import { checkProduct } from "./compose/check-product.ts"
import { composeCandidates } from "./compose/files.ts"
import type { InitOptions, Report } from "./description.ts"
import { leftOutOfPlan } from "./left-out.ts"
import { type Plan, type ServiceUse, union } from "./plan.ts"
import { productionValues } from "./production-env.ts"
import { type Project, projectIn } from "./project.ts"
import { reportOn } from "./report.ts"
import { buildText, commandText } from "./shell-text.ts"
import { chooseByTrial } from "./trial/choice.ts"
import { catalogOf } from "./variables/catalog.ts"
import { scopeOf } from "./variables/configuration.ts"
import { servicesOf } from "./variables/connections.ts"
import { declarationsOf } from "./variables/declarations.ts"
import { ownAddressOf } from "./variables/own-address.ts"
import { expectedVariables } from "./variables/settings.ts"

const file = "immunity.yaml"

/** Tries the working folder's immunity.yaml as it is, with the values of production.env. */
export async function checkFile(options: InitOptions): Promise<Report> {
  if (!existsSync(file)) throw new Stop(exit.usage, `${file} does not exist; create it with: immunity init`)
  const text = decodeText(readFileSync(file))
  const read = readPolicy(text, { file, files: () => workingFiles(file) })
  if ("problems" in read) throw new Stop(exit.config, printProblems(read.problems, text))
  const report = await tryFile(read, options)
  const lacksExploration =
    report.verdict?.kind === "works" && !read.policy.explore && options.exploration === "try" && !options.api
  return lacksExploration ? { ...report, remarks: [...report.remarks, withoutExploration] } : report
}

const withoutExploration = `No browser will try your releases before your users do, because ${file} has no explore. If the application has pages, add explore: true; see docs/analysis/exploration.md.`

async function tryFile(
  read: Exclude<ReturnType<typeof readPolicy>, { readonly problems: unknown }>,
  options: InitOptions,
): Promise<Report> {
  const { policy } = read
  const { app, build, regions } = policy
  const folder = resolve(build.root ?? ".")
  const [project, values, engine] = [projectIn(folder), productionValues(), await engineSocket()]
  const { listen = "80", hosts = [] } = regions.at(-1) ?? {}
  const address = ownAddressOf(
    hosts.find((name) => !name.startsWith("*")),
    Number(listen.split(":").at(-1)) || 80,
  )
  if (read.composeFiles) {
    const warnings = read.warnings.flatMap(({ code, message }) => (code === "C315" ? message : []))
    return checkProduct({ policy, warnings, files: read.composeFiles, project, address, engine }, options)
  }
  const plan = planOf(policy, project, Object.keys(values))
  const { services = [] } =
    composeCandidates(projectIn("."), [], () => true).find(({ unfitBecause }) => !unfitBecause) ?? {}
  const place = {
    app,
    folder,
    project,
    engine,
    address,
    policyOf: () => policy,
    existing: { values, linesOf },
  }
  const choice = await chooseByTrial({ ...plan, leftOut: leftOutOfPlan(plan, services) }, place, options)
  return reportOn(choice, { app, own: projectIn("."), project, address, isNew: false })
}

/** `configured`: the names in production.env. */
function planOf(
  { build, run, releaseCommand, processes = [], regions }: Policy,
  project: Project,
  configured: readonly string[],
): Plan {
  const { dockerfile, output: context } = build
  const plan: Plan = {
    by: file,
    start: dockerfile
      ? { dockerfile, context }
      : build.static === undefined
        ? run.start
        : { static: build.static },
    release: releaseCommand?.command,
    processes: processes.map(({ name, start }) => ({ name, start, isSingleton: false })),
    env: run.env,
    buildConfig: build.config,
    health: run.health.runs || dockerfile ? undefined : run.health.path,
    healthHost: run.health.host,
    worker: run.health.runs && { isSingleton: false },
    singleton: regions.every(({ strategy }) => strategy === "recreate")
      ? { scope: "server", because: "the file says so" }
      : undefined,
    data: run.data,
    dataFiles: run.dataFiles,
    writable: run.writable,
    paths: regions.at(-1)?.paths?.map(({ prefix }) => ({ prefix, strip: false, file })),
    notes: [],
  }
  const scope = scopeOf(project, plan)
  const catalog = catalogOf(scope)
  const declared = (run.services ?? []).flatMap((service): ServiceUse | readonly [] => {
    const [name, variables] = [familyOf(service), Object.entries(service.variables)]
    return name === undefined
      ? []
      : {
          name,
          declaredAs: service.name,
          variables: variables.map(([key, template]) => ({ name: key, part: "url", template })),
        }
  })
  // Each server that the configuration names is replaced by a disposable one.
  const external = servicesOf(scope, catalog)
    .filter(
      (use) =>
        !declared.some(({ name }) => name === use.name) &&
        use.variables.some(({ name }) => configured.includes(name)),
    )
    .map((use) => ({ ...use, externalBecause: "production.env has its address" }))
  const set = [
    ...Object.keys(run.env),
    ...(run.services ?? []).flatMap(({ variables }) => Object.keys(variables)),
  ]
  return {
    ...plan,
    services: [...declared, ...external],
    variables: union(expectedVariables(catalog), build.config).filter((name) => !set.includes(name)),
  }
}

/** The keys in which a trial may find the file lacking. */
const linesOf = (plan: Plan): readonly string[] => [
  ...(plan.data ?? []).map((folder) => `run: { data: [${folder}] }`),
  ...(plan.dataFiles ?? []).map((path) => `run: { data: [{ file: ${path} }] }`),
  ...Object.entries(plan.env).map(([name, value]) => `run: { env: { ${name}: ${JSON.stringify(value)} } }`),
  `run: { health: { path: ${plan.health}${plan.healthHost ? `, host: ${plan.healthHost}` : ""} } }`,
  ...(plan.singleton ? ["strategy: recreate, with size: 1, in each region"] : []),
  ...declarationsOf(plan).flatMap(({ name, family, variables }) =>
    Object.entries(variables).map(
      ([key, value]) => `services: { ${name}: { engine: ${family}, variables: { ${key}: "${value}" } } }`,
    ),
  ),
  `build: { env: ${JSON.stringify(plan.buildEnv ?? {})}, config: [${plan.buildConfig?.join(", ") ?? ""}] }`,
  `at the end of build.command: ${buildText(plan)}`,
  `at the beginning of start: ${commandText(plan, "")}`,
]
