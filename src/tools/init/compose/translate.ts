// Translates a Compose file into a plan. Every service, volume and key is either used or listed in `leftOut`.

import { posix } from "node:path"
import { shellQuoted } from "../../../core/model/shell.ts"
import { type Dockerfile, isForDevelopment } from "../dockerfiles.ts"
import { imagePlan, withImageFolders } from "../image-project.ts"
import { imageOf, type Plan, type ProcessType, type Step, union } from "../plan.ts"
import { isSingletonProcess } from "../procfile.ts"
import type { Project } from "../project.ts"
import type { Ask } from "../questions.ts"
import { pathText, wordsText } from "../shell-text.ts"
import { type Catalog, catalogOf } from "../variables/catalog.ts"
import { scopeOf, withConfiguration } from "../variables/configuration.ts"
import { isConfidential } from "../variables/settings.ts"
import type { Application } from "./candidates.ts"
import { kindOfImage } from "./known-images.ts"
import { hostsOf } from "./links.ts"
import type { Compose, ComposeService, Value } from "./model.ts"
import { placementOf } from "./mounts.ts"
import { imageOfService, translateServer } from "./servers.ts"
import { settingsOf } from "./settings.ts"

/** The web service, its image, and the other services that run that image. */
type Release = {
  readonly web: ComposeService
  readonly dockerfile: Dockerfile
  readonly siblings: readonly ComposeService[]
}

const maxServices = 10

/** Undefined if no service has the repository's code. */
export async function translate(
  project: Project,
  compose: Compose,
  applications: readonly Application[],
  ask: Ask,
): Promise<Plan | undefined> {
  const release = await chooseRelease(applications, ask)
  if (!release) return undefined
  const { web, dockerfile } = release
  const [own, by] = [imagePlan(project, dockerfile), compose.files.join(" and ")]
  const base: Plan = {
    ...own,
    by,
    sources: { start: `${web.name} in ${by}` },
    services: [],
    imageServices: [],
    leftOut: [],
  }
  const examples = textsOf(web.environment)
  const catalog = catalogOf(scopeOf(project, base), { examples })
  const { plan: commanded, running } = withCommands(base, release)
  const others = compose.services.filter((service) => service !== web && !release.siblings.includes(service))
  const {
    plan: served,
    values,
    absent,
  } = withServers(commanded, { project, catalog, running, others, applications })
  const mounted = withMounts(withSettings(served, web, values, catalog, absent), project, dockerfile, running)
  const used = compose.services.flatMap(({ mounts }) => mounts.map(({ source }) => source))
  const plan = withLeftOut(mounted, [
    ...compose.services
      .filter(
        ({ name }) =>
          !absent.includes(name) &&
          !release.siblings.some((one) => one.name === name && !running.includes(one)),
      )
      .flatMap((service) => unusedKeys(service, service === web)),
    ...compose.volumes
      .filter((name) => !used.includes(name))
      .map((name) => `the volume ${name}, because no service mounts it`),
    ...compose.otherKeys.map(
      (key) =>
        `${key}, because ${key === "networks" ? "each region has its own network" : "immunity.yaml has no such key"}`,
    ),
  ])
  return withConfiguration(project, withImageFolders(project, dockerfile, plan), {
    preset: Object.keys({ ...dockerfile.env, ...web.environment }),
  })
}

const withLeftOut = (plan: Plan, parts: readonly string[]): Plan => ({
  ...plan,
  leftOut: union(plan.leftOut, parts),
})

const textsOf = (values: Readonly<Record<string, Value>>): Plan["env"] =>
  Object.fromEntries(Object.entries(values).map(([name, { text }]) => [name, text]))

const withVolumes = ({ name, mounts }: ComposeService, because: string): string => {
  const volumes = mounts.map(({ source, target }) => source ?? target)
  return `${name}: the service${volumes.length > 0 ? ` and its mounts of ${volumes.join(", ")}` : ""}, because ${because}`
}

async function chooseRelease(applications: readonly Application[], ask: Ask): Promise<Release | undefined> {
  const [best, ...others] = applications
  if (!best) return undefined
  const name = await ask({
    flag: "service",
    text: "Which service receives the web traffic?",
    options: [best.service.name, ...others.map(({ service }) => service.name)],
    isSettled: others.every(({ service }) => service.ports.length === 0),
  })
  const { service: web, dockerfiles } = applications.find(({ service }) => service.name === name) ?? best
  const path = await ask({
    flag: "dockerfile",
    text: `Which Dockerfile builds ${name}?`,
    options: [dockerfiles[0].path, ...dockerfiles.slice(1).map((one) => one.path)],
    isSettled: web.build !== undefined,
  })
  const dockerfile = dockerfiles.find((one) => one.path === path) ?? dockerfiles[0]
  const isSame = ({ service, dockerfiles: [other] }: Application): boolean =>
    service.build || web.build
      ? other.path === dockerfile.path && other.target === dockerfile.target
      : service.image === web.image
  return {
    web,
    dockerfile,
    siblings: applications.filter((one) => one.service !== web && isSame(one)).map(({ service }) => service),
  }
}

/** Compose's `command` follows the entry point. Undefined if the image's own command applies. */
function commandOf(
  { entrypoint, command, workingFolder }: ComposeService,
  dockerfile: Dockerfile,
): string | undefined {
  const isMoved = workingFolder !== undefined && workingFolder !== dockerfile.workingFolder
  if (!entrypoint?.length && !command?.length && !isMoved) return undefined
  const words = [
    entrypoint ? wordsText(entrypoint) : dockerfile.entrypoint,
    command ? wordsText(command) : entrypoint ? undefined : dockerfile.command,
  ]
  const text = words.filter(Boolean).join(" ")
  return isMoved && text ? `cd ${wordsText([workingFolder])} && ${text}` : text || undefined
}

/** `running`: the services that became the web server, the release command and the process types. */
function withCommands(
  plan: Plan,
  { web, dockerfile, siblings }: Release,
): { plan: Plan; running: readonly ComposeService[] } {
  const leftOut: string[] = []
  const declared = commandOf(web, dockerfile)
  const isReplaced =
    isForDevelopment(declared) && dockerfile.command !== undefined && !isForDevelopment(dockerfile.command)
  if (isReplaced)
    leftOut.push(`${web.name}: command, because it starts a development server, unlike the Dockerfile's`)
  if (
    web.build?.target &&
    web.build.target.toLowerCase() !== dockerfile.target &&
    /dev|test|local|debug/i.test(web.build.target)
  )
    leftOut.push(`${web.name}: build.target, because it is for development`)
  const [migrations, processes, running]: [string[], ProcessType[], ComposeService[]] = [[], [], [web]]
  for (const service of siblings) {
    const { name, ports, profiles, replicas, restart } = service
    // A process type shares the web server's variables, except for those that its command sets.
    const own = Object.entries(textsOf(service.environment)).filter(([key, text]) =>
      key in web.environment
        ? web.environment[key]?.text !== text && !isConfidential(key, text) && !text.includes("${")
        : false,
    )
    const command =
      commandOf(service, dockerfile) ??
      (Object.keys(service.environment).some(
        (key) => service.environment[key]?.text !== web.environment[key]?.text,
      )
        ? [dockerfile.entrypoint, dockerfile.command].filter(Boolean).join(" ")
        : "")
    const added = Object.entries(textsOf(service.environment)).filter(
      ([key, text]) =>
        !(key in web.environment) &&
        /^\w+$/.test(key) &&
        !isConfidential(key, text) &&
        !/\$\{|:\/\//.test(text),
    )
    const assignments = [...own, ...added].map((entry) => entry.join("="))
    const start = assignments.length > 0 ? `export ${wordsText(assignments)}; ${command}` : command
    const isAwaited = [web, ...siblings].some(({ dependsOn }) =>
      dependsOn.some((one) => one.name === name && one.mustComplete),
    )
    const isMigration =
      isAwaited ||
      /migrat|prestart/i.test(name) ||
      (/migrat|db upgrade|upgrade head/.test(command) && !/work|celery|&&|;/.test(command))
    const because = [
      command === "" && "it runs the same command as the web server",
      !isMigration && ports.length > 0 && "only one service can receive traffic",
      !isMigration &&
        profiles.length > 0 &&
        (web.profiles.length === 0 || /dev|test|tool|debug/.test(profiles.join())) &&
        "only a profile starts it",
      !isMigration &&
        (isForDevelopment(command) ||
          /test|seed|shell|console|lint|init|setup|flower/i.test(name) ||
          (restart === "no" && web.restart !== "no")) &&
        "it is a one-off or development command; start it with immunity run",
    ].find(Boolean)
    if (because) leftOut.push(withVolumes(service, because))
    else if (isMigration) migrations.push(start)
    else {
      const type = name
        .replaceAll(/[^\w-]/g, "-")
        .replace(/^(web|release)$|^(?![a-z])/i, "other-$&")
        .slice(0, 30)
      processes.push({ name: type, start, isSingleton: isSingletonProcess(name, command), size: replicas })
    }
    if (!because) running.push(service)
  }
  const image = imageOf(plan)
  const release = migrations.length > 1 ? migrations.map((one) => `(${one})`).join(" && ") : migrations[0]
  const start = image ? { ...image, command: isReplaced ? undefined : declared } : plan.start
  return {
    plan: withLeftOut({ ...plan, start, processes, ...(release && { release, otherReleases: [] }) }, leftOut),
    running,
  }
}

type Others = {
  readonly project: Project
  readonly catalog: Catalog
  readonly running: readonly ComposeService[]
  readonly others: readonly ComposeService[]
  readonly applications: readonly Application[]
}

/** `values`: the variables that no service sets. `absent`: the host names of the services that are left out. */
function withServers(
  base: Plan,
  { project, catalog, running, others, applications }: Others,
): { plan: Plan; values: Readonly<Record<string, Value>>; absent: readonly string[] } {
  // Only a worker may be given the address of a server.
  const ofWorkers = running
    .flatMap(({ environment }) => Object.entries(environment))
    .filter(([name, { text }]) => isConfidential(name, text) || text.includes("://"))
  let values = { ...Object.fromEntries(ofWorkers), ...running[0]?.environment }
  let plan = base
  const absent: string[] = []
  const text = [...Object.values(textsOf(values)), ...running.flatMap(({ command = [] }) => command)].join(
    " ",
  )
  const isAwaited = ({ name }: ComposeService): boolean =>
    running.some(({ dependsOn }) => dependsOn.some((one) => one.name === name))
  const isNamed = (service: ComposeService): boolean =>
    hostsOf(service).some((host) =>
      new RegExp(`(^|[\\s@=(]|//)${RegExp.escape(host)}($|[\\s:/;)])`).test(text),
    )
  // The application's own database comes first, and gets the variables that name no server.
  const rank = (service: ComposeService): number => Number(isAwaited(service)) + Number(isNamed(service))
  for (const service of others.toSorted((a, b) => rank(b) - rank(a))) {
    const kind = kindOfImage(imageOfService(project, service))
    const other = applications.find((one) => one.service === service)?.dockerfiles[0]
    const isNeeded =
      rank(service) > 0 ||
      (kind === "database" &&
        service.profiles.length === 0 &&
        !others.some(
          (one) => one.dependsOn.some(({ name }) => name === service.name) && !kindOfImage(one.image ?? ""),
        ))
    const isOneOff = running.some(({ dependsOn }) =>
      dependsOn.some((one) => one.name === service.name && one.mustComplete),
    )
    const because = [
      other &&
        `it has another image, from ${other.path}${other.target ? ` with the target ${other.target}` : ""}; deploy that as an application of its own`,
      kind === "proxy" && "Immunity's router replaces a proxy",
      kind === "tool" && "it is a tool for developers or operators",
      isOneOff && "a one-off step must use the application's image",
      service.build &&
        kind === undefined &&
        "its image is neither published nor built from the application's code",
      !isNeeded && "the application neither names it nor depends on it",
      (plan.services?.length ?? 0) + (plan.imageServices?.length ?? 0) >= maxServices &&
        `an application has at most ${maxServices} services`,
    ].find(Boolean)
    const { use, image, claimed, leftOut } = because
      ? { claimed: [], leftOut: [withVolumes(service, because)] }
      : translateServer(service, { project, catalog, variables: textsOf(values), uses: plan.services ?? [] })
    if (!use && !image) absent.push(...hostsOf(service))
    values = Object.fromEntries(
      Object.entries(values).filter(([name]) => !claimed.some((one) => one === name)),
    )
    const [services, imageServices] = [
      [...(plan.services ?? []), ...(use ? [use] : [])],
      [...(plan.imageServices ?? []), ...(image ? [image] : [])],
    ]
    plan = withLeftOut({ ...plan, services, imageServices }, leftOut)
  }
  return { plan, values, absent }
}

function withSettings(
  plan: Plan,
  web: ComposeService,
  values: Readonly<Record<string, Value>>,
  catalog: Catalog,
  absent: readonly string[],
): Plan {
  const { PORT, ...others } = values
  const run = settingsOf(others, web, catalog, absent)
  const build = settingsOf(
    web.build?.args ?? {},
    { ...web, name: `${web.name}: build.args` },
    catalog,
    absent,
  )
  const [, probed, path = "/"] =
    /(?:localhost|127\.0\.0\.1|0\.0\.0\.0)(?::(\d+|\$\{?\w+\}?))?(\/[\w./-]*)?/.exec(
      web.healthTest?.join(" ") ?? "",
    ) ?? []
  const isHttp =
    /curl|wget|http/.test(web.healthTest?.join(" ") ?? "") &&
    /localhost|127\.0\.0\.1|0\.0\.0\.0/.test(web.healthTest?.join(" ") ?? "")
  const targets = web.ports
    .map(({ target }) => String(target))
    .filter((port) => !/^(22|443|9229|5678)$/.test(port))
  const port =
    [probed, PORT?.text].find((one) => one && targets.includes(one)) ??
    targets[0] ??
    [PORT?.text, probed].find((one) => /^[1-9]\d{1,4}$/.test(one ?? ""))
  const hasCheck = isHttp && (!/^\d+$/.test(probed ?? "") || probed === port)
  const prefixed = (key: string, sources: Plan["env"]) =>
    Object.entries(sources).map(([name, file]) => [`${key}.${name}`, file])
  const files = web.envFiles
    .filter(({ readFrom }) => readFrom === undefined)
    .map(
      ({ path: file }) =>
        `${web.name}: env_file ${file}, because neither it nor an example of it is committed; import your own with immunity config import`,
    )
  const withheld = Object.keys(build.examples)
  return withLeftOut(
    {
      ...plan,
      env: { ...(port && { PORT: port }), ...run.env },
      buildEnv: build.env,
      sources: {
        ...plan.sources,
        ...Object.fromEntries([...prefixed("env", run.sources), ...prefixed("buildEnv", build.sources)]),
      },
      variables: Object.keys(run.examples),
      examples: run.examples,
      guessedVariables: run.optional,
      health: hasCheck ? path : undefined,
    },
    [
      ...run.leftOut,
      ...build.leftOut,
      ...files,
      ...(withheld.length > 0
        ? [
            `${web.name}: build.args: ${withheld.join(", ")}, because one image serves every region, and must hold no secret`,
          ]
        : []),
      ...(web.healthTest && !hasCheck
        ? [`${web.name}: healthcheck, because it requests no page; the image's own check applies`]
        : []),
    ],
  )
}

function withMounts(
  plan: Plan,
  project: Project,
  dockerfile: Dockerfile,
  services: readonly ComposeService[],
): Plan {
  const placed = services.flatMap(({ name, mounts }) =>
    mounts.map((given) => {
      const mount = { ...given, target: posix.resolve(dockerfile.workingFolder, given.target) }
      return { name, ...mount, placement: placementOf(project, dockerfile, mount) }
    }),
  )
  const targets = (kind: string): readonly string[] =>
    union(placed.flatMap(({ placement, target }) => (placement.kind === kind ? target : [])))
  const file = pathText(posix.join(dockerfile.context, imageOf(plan)?.dockerfile ?? ""))
  const copies = union(
    placed.flatMap(({ placement, source = "", target }) =>
      placement.kind === "copied"
        ? `COPY ${JSON.stringify([posix.relative(dockerfile.context, source), target])}`
        : [],
    ),
  ).map((line): Step => ({ run: `printf '\\n%s\\n' ${shellQuoted(line)} >>${file}` }))
  return withLeftOut(
    {
      ...plan,
      data: targets("data"),
      dataFiles: targets("file"),
      writable: targets("writable").filter((one) => !targets("data").includes(one)),
      afterBuild: [...(plan.afterBuild ?? []), ...copies],
    },
    placed.flatMap(({ name, source, target, placement }) =>
      placement.kind === "left-out"
        ? `${name}: the mount${source === undefined ? "" : ` of ${source}`} at ${target}, because ${placement.because}`
        : [],
    ),
  )
}

/** The keys of a used service that the plan does not reflect. */
function unusedKeys(
  { name, otherKeys, restart, replicas, healthTest, ports }: ComposeService,
  isWeb: boolean,
): readonly string[] {
  const keys = union(
    otherKeys.map((key) =>
      key.replace(/^healthcheck\..*/, isWeb ? "the timing of healthcheck" : "healthcheck"),
    ),
  )
  const managed = union([
    ...(restart === undefined ? [] : ["restart"]),
    ...(isWeb && replicas !== undefined ? ["deploy.replicas"] : []),
    ...(!isWeb && healthTest ? ["healthcheck"] : []),
    ...(ports.some(({ published }) => published !== undefined) ? ["the published ports"] : []),
    ...keys.filter((key) =>
      /^(networks|labels|logging|init|tty|stdin_open|pull_policy|platform|depends_on)\b|healthcheck/.test(
        key,
      ),
    ),
  ])
  const unknown = keys.filter((key) => !managed.includes(key))
  return [
    ...(managed.length > 0
      ? [`${name}: ${managed.join(", ")}, because Immunity manages its containers itself`]
      : []),
    ...(unknown.length > 0 ? [`${name}: ${unknown.join(", ")}, because init cannot translate that`] : []),
  ]
}
