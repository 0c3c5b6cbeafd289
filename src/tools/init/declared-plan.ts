import { mountParts } from "../../config/compose/short-forms.ts"
import { at, itemsOf } from "../../config/compose/yaml-tree.ts"
import { engineNames } from "../../data/engines/index.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { type Candidate, candidateOf, composeCandidates } from "./compose/files.ts"
import type { Service } from "./compose/services.ts"
import { jobsIn } from "./copies.ts"
import { guessFor, withProcfile } from "./detect.ts"
import {
  type Dockerfile,
  dockerfilesOf,
  isDevelopmentImage,
  isFrontend,
  readDockerfile,
} from "./dockerfiles.ts"
import { reservedByGit } from "./folders.ts"
import { withDevelopmentProxy } from "./forwarded-paths.ts"
import { imagePlan, withImageFolders } from "./image-project.ts"
import { leftOutOfPlan, unusedParts } from "./left-out.ts"
import { isImage, isStatic, type Plan, union } from "./plan.ts"
import { below, type Project } from "./project.ts"
import { type Ask, copiesQuestion, listIn, refusal } from "./questions.ts"
import { attributed, sourceOfValue } from "./sources.ts"
import { catalogOf } from "./variables/catalog.ts"
import { scopeOf, withConfiguration } from "./variables/configuration.ts"
import { databasesOf } from "./variables/connections.ts"

/** The value of `--from` for processes without an image. */
export const fromSource = "source"

export type Circumstances = {
  readonly ask: Ask
  /** Names of the repository, which those of its published images resemble. */
  readonly names: readonly string[]
  readonly hasEngine: boolean
  /** Why the file cannot have `compose`, as a clause. */
  readonly noComposeBecause?: string | undefined
  /** A command that the user specified. */
  readonly start?: string | undefined
  /** The application's folder, in a workspace. */
  readonly folder?: string | undefined
}

/** Compose files to run as they are, or else the plan that a Dockerfile declares, or else a guess. Undefined if nothing suggests a start command. */
export async function planOf(
  project: Project,
  circumstances: Circumstances,
): Promise<Candidate | Plan | undefined> {
  const { ask, hasEngine, start, folder, names, noComposeBecause } = circumstances
  const isOwn = (path: string): boolean => folder === undefined || path.startsWith(`${folder}/`)
  const dockerfiles = dockerfilesOf(project).filter(({ path }) => isOwn(path))
  const candidates = composeCandidates(project, names, isOwn)
  const isUsual = ({ files }: Candidate): boolean => /^(docker-)?compose\.ya?ml$/.test(files.join())
  const fit = candidates.filter(({ unfitBecause }) => unfitBecause === undefined)
  const usable = fit.length > 0 ? fit : candidates.filter((one) => one.isBroken && isUsual(one))
  const guess = guessFor(project, start, folder)
  const production = dockerfiles.filter((one) => !isDevelopmentImage(one))
  const declared = [...usable.map(({ files }) => files.join(",")), ...production.map(({ path }) => path)]
  // Without an engine, processes can replace a Dockerfile, but not the workers and volumes of a Compose file.
  const prefersSource =
    start !== undefined || (!hasEngine && usable.length === 0 && guess && !guess.isConjecture)
  const others = [
    ...candidates
      .filter((one) => !usable.includes(one) && one.services.some(({ hasCode }) => hasCode))
      .map(({ files }) => files.join(",")),
    ...dockerfiles.filter(isDevelopmentImage).map(({ path }) => path),
  ]
  const [first = fromSource, ...rest] = prefersSource
    ? [fromSource, ...declared, ...others]
    : [...declared, ...(guess ? [fromSource, ...others] : [...others, fromSource])]
  const from = await ask({
    flag: "from",
    text: "Which file describes production?",
    options: [first, ...rest],
    isSettled: first === fromSource || (declared.length > 0 && (usable.length || production.length) <= 1),
    accepts: (value) => value.split(",").every((file) => project.files.includes(file)),
  })
  if (start !== undefined && from !== fromSource) throw refusal(`${from} has its own command; remove --start`)
  const chosen = /\.ya?ml$/.test(from) ? candidateOf(project, from.split(","), names) : undefined
  if (chosen?.isBroken)
    throw refusal(
      `${chosen.unfitBecause}. To do without that file, use --from ${production[0]?.path ?? fromSource}`,
    )
  if (chosen && noComposeBecause === undefined) return chosen
  const { files = [], services = [] } = chosen ?? fit[0] ?? {}
  const because = chosen
    ? `, because ${noComposeBecause}`
    : hasEngine
      ? ""
      : ", because no Docker or Podman socket was found"
  const notes = [
    ...candidates
      .filter((one) => !usable.includes(one) && isUsual(one))
      .map(({ files: [file], unfitBecause }) => `${file} is not used, because ${unfitBecause}`),
    ...(files.length > 0
      ? [`${files.join(" and ")} is not run${because}, so the file lacks ${unusedParts(services)}`]
      : declared
          .slice(0, from === fromSource ? 1 : 0)
          .map((file) => `${file} is not used${because}; choose it with --from`)),
  ]
  const web = chosen && (await mainServiceOf(chosen, ask))
  const path = web ? await dockerfileFor(project, web, ask) : from
  const dockerfile =
    path === fromSource
      ? undefined
      : path === web?.dockerfile?.path
        ? web.dockerfile
        : readDockerfile(project, path)
  if (dockerfile?.base === "")
    throw refusal(`${path} has no FROM line; give --from a Dockerfile or a Compose file`)
  const image =
    dockerfile &&
    withImageFolders(project, dockerfile, withVolumes(imagePlan(project, dockerfile), dockerfile, services))
  const plan = image ? withProcfile(below(project, dockerfile.context), image) : guess
  if (!plan) return undefined
  const isOnlyFiles = dockerfile ? isFrontend(dockerfile) : isStatic(plan)
  const routed = isOnlyFiles
    ? withDevelopmentProxy(plan, below(project, dockerfile?.context ?? plan.folder ?? "."))
    : plan
  const noted = { ...routed, notes: [...routed.notes, ...notes], leftOut: leftOutOfPlan(routed, services) }
  const configured = withConfiguration(project, noted, await databaseFor(project, plan, ask))
  return withCopies(
    await withChosenFolders(configured, ask),
    isOnlyFiles ? undefined : scopeOf(project, plan),
    ask,
  )
}

async function mainServiceOf({ services, files }: Candidate, ask: Ask): Promise<Service> {
  const rank = ({ kind, ports }: Service): number => 2 * Number(ports.length === 0) + Number(kind === "proxy")
  const [best, ...others] = services
    .filter(({ hasCode, dockerfile }) => hasCode && dockerfile)
    .toSorted((a, b) => rank(a) - rank(b))
  if (!best) throw refusal(`no service of ${files.join(" and ")} has a Dockerfile; use --from ${fromSource}`)
  const text = "Which service receives the web traffic?"
  const name = await ask({ flag: "service", text, options: [best.name, ...others.map((one) => one.name)] })
  return others.find((one) => one.name === name) ?? best
}

const dockerfileFor = (project: Project, { dockerfile }: Service, ask: Ask): Promise<string> =>
  ask({
    flag: "dockerfile",
    text: "Which Dockerfile builds it?",
    options: [dockerfile?.path ?? ""],
    accepts: (value) => project.files.includes(value),
  })

/** What a Compose file keeps in a volume must not become disposable without it. */
function withVolumes(plan: Plan, { path, workingFolder }: Dockerfile, services: readonly Service[]): Plan {
  const data = services
    .filter(({ dockerfile }) => dockerfile?.path === path)
    .flatMap(({ tree }) => itemsOf(at(tree, "volumes")).map(mountParts))
    .flatMap(([type, source, target, isReadOnly]) =>
      type === "volume" &&
      target &&
      !isReadOnly &&
      /^\w[^/]*$/.test(source ?? "") &&
      !isWithin(workingFolder, [target]) &&
      !target.endsWith("node_modules")
        ? target
        : [],
    )
  return attributed(plan, { ...plan, data: union(data) }, "a volume of the Compose file")
}

/** Undefined if the project offers no choice. */
async function databaseFor(project: Project, plan: Plan, ask: Ask): Promise<string | undefined> {
  if (isStatic(plan)) return undefined
  const scope = scopeOf(project, plan)
  const [best, ...others] = databasesOf(scope, catalogOf(scope), isImage(plan))
  const undecided = "any"
  const chosen = await ask({
    flag: "database",
    text: "Which database should it use?",
    options: best !== undefined && others.length > 0 ? [best, ...others] : [undecided],
    accepts: (value) => value !== "redis" && ["sqlite", ...engineNames].includes(value),
  })
  return chosen === undecided ? undefined : chosen
}

/** The owner confirms the folders that only a name suggests. Declared ones stay, and a trial adds those that it sees. */
async function withChosenFolders(plan: Plan, ask: Ask): Promise<Plan> {
  const { data = [] } = plan
  const guessed = data.filter((folder) => sourceOfValue(plan, `data.${folder}`) === reservedByGit)
  const suggestion = guessed.join(",") || "none"
  const text = "Which other folders hold users' files, and must be kept?"
  const isSettled = guessed.length === 0
  const answer = await ask({ flag: "data", text, options: [suggestion], isOpen: true, isSettled })
  if (answer === suggestion) return plan
  const chosen = listIn(answer).map((folder) => folder.replace(/^\.\/|\/$/g, ""))
  const declared = data.filter((folder) => !guessed.includes(folder))
  return attributed({ ...plan, data: declared }, { ...plan, data: union(declared, chosen) }, "your answer")
}

/** Asks only if the application has no web traffic, or if a library suggests that its web process runs jobs. */
async function withCopies(plan: Plan, code: Project | undefined, ask: Ask): Promise<Plan> {
  const suggested = plan.worker
    ? "it serves no HTTP, so two copies could do the same work twice"
    : code && !plan.processes?.length
      ? jobsIn(code, ["."])
      : undefined
  const copies = await ask({ ...copiesQuestion(suggested), isSettled: suggested === undefined })
  if (plan.worker) return { ...plan, worker: { isSingleton: copies === "1" } }
  return copies === "1"
    ? { ...plan, singleton: { scope: "server", because: suggested ?? "you chose that" } }
    : plan
}
