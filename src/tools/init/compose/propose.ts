import type { Commit } from "../../../config/compose/commit.ts"
import { load } from "../../../config/compose/load.ts"
import type { Declaration } from "../../../config/compose/schema.ts"
import { valueIn } from "../../../config/compose/yaml-tree.ts"
import { jobsIn } from "../copies.ts"
import { type Dockerfile, readDockerfile } from "../dockerfiles.ts"
import type { Project } from "../project.ts"
import { type Answers, listIn, refusal } from "../questions.ts"
import { catalogOf, variableNamed } from "../variables/catalog.ts"
import { fixedValuesOf, mountsOf, uploadFoldersOf, withMounts } from "./data.ts"
import { entryAmong, routeTo } from "./entry.ts"
import { migrationOf } from "./migration.ts"
import { unbuiltImages } from "./own-images.ts"
import { type Proposal, type Release, type Role, withData, withDeclaration } from "./proposal.ts"
import { roleOf } from "./roles.ts"
import { type Service, servicesIn } from "./services.ts"

export type Repository = {
  readonly project: Project
  readonly commit: Commit
  /** Those of its published images resemble them. */
  readonly names: readonly string[]
}

/** Proposes everything that the Compose files cannot say. An answer replaces the guess; a wrong one is refused. */
export function propose(
  repository: Repository,
  files: readonly string[],
  answers: Answers,
): { readonly proposal: Proposal; readonly services: readonly Service[] } {
  const { project } = repository
  const built = dockerfilesFor(repository, files, answers)
  const services = servicesIn(project, files, built)
  const roles = new Map(listIn(answers.role).map((pair) => roleIn(pair, services)))
  const declarations = services.map((service): [string, Declaration] => {
    const [role, dockerfile] = [roles.get(service.name), built.get(service.name)]
    const guessed = roleOf(service, services)
    const own = role === undefined || role === guessed.role ? guessed : { role }
    if (!dockerfile) return [service.name, own]
    const { context, path, target } = dockerfile
    return [service.name, { ...own, build: { context, dockerfile: path, ...(target && { target }) } }]
  })
  const bare: Proposal = {
    ...{ files, entry: undefined, release: undefined, otherReleases: [], isReleaseDeclared: false },
    services: Object.fromEntries(declarations),
    singletonBecause: undefined,
    buildEnv: {},
  }
  const proposal = [withEntry, withMigration, withCopies, withFolders, withBuildEnv].reduce(
    (sofar, step) => step(sofar, { ...repository, services, answers }),
    bare,
  )
  return { proposal, services }
}

type Step = (
  proposal: Proposal,
  context: Repository & { readonly services: readonly Service[]; readonly answers: Answers },
) => Proposal

const withRole = (
  { services }: Proposal,
  all: readonly Service[],
  ...roles: readonly Role[]
): readonly Service[] => all.filter(({ name }) => roles.some((role) => role === services[name]?.role))

function serviceNamed(flag: string, name: string, services: readonly Service[]): Service {
  const found = services.find((one) => one.name === name)
  if (found) return found
  const names = services.map((one) => one.name).join(" or ")
  throw refusal(`--${flag} ${JSON.stringify(name)} is not possible here; use ${names}`)
}

function roleIn(pair: string, services: readonly Service[]): readonly [string, Role] {
  const [name = "", written] = pair.split("=").map((part) => part.trim())
  const role = (["instance", "worker", "service", "none"] as const).find((one) => one === written)
  if (role) return [serviceNamed("role", name, services).name, role]
  throw refusal(
    `--role ${JSON.stringify(pair)} is not SERVICE=ROLE with the role instance, worker, service or none`,
  )
}

/** A `--dockerfile` without a service is that of `--service`, or else of the first image that has no build. */
function dockerfilesFor(
  { project, names }: Repository,
  files: readonly string[],
  answers: Answers,
): ReadonlyMap<string, Dockerfile> {
  const built = new Map([...unbuiltImages(project, files, names)].map(([name, [best]]) => [name, best]))
  const services = servicesIn(project, files)
  for (const pair of answers.dockerfile === "none"
    ? [...built.keys()].map((name) => `${name}=none`)
    : listIn(answers.dockerfile)) {
    const usual = answers.service ?? [...built.keys()][0] ?? services.find(({ kind }) => !kind)?.name ?? ""
    const [path = "", name = usual] = pair.split("=").reverse()
    const { image, dockerfile } = serviceNamed("dockerfile", name, services)
    if (path !== "none" && !project.files.includes(path))
      throw refusal(`--dockerfile ${JSON.stringify(path)} is not a file of the repository; name one, or none`)
    for (const other of services.filter(
      (one) => one.name === name || (!dockerfile && !one.dockerfile && one.image === image),
    ))
      if (path === "none") built.delete(other.name)
      else built.set(other.name, readDockerfile(project, path))
  }
  return built
}

const withEntry: Step = (proposal, { services, answers }) => {
  const lasting = withRole(proposal, services, "instance").filter(
    ({ name }) => !proposal.services[name]?.once,
  )
  const chosen =
    answers.service &&
    serviceNamed(
      "service",
      answers.service,
      services.filter(({ kind }) => kind !== "database"),
    )
  // Without any code of the repository, the product is a published image.
  const others = services.some(({ hasCode }) => hasCode) ? [] : services.filter(({ kind }) => !kind)
  const entry = chosen || (entryAmong(lasting) ?? entryAmong(others))
  if (!entry) {
    // Without HTTP, one of the workers is the instance.
    const [main] = lasting.length > 0 ? [] : withRole(proposal, services, "worker")
    return main
      ? {
          ...withDeclaration(proposal, main.name, { role: "instance" }),
          singletonBecause: "it serves no HTTP, so two copies could do the same work twice",
        }
      : proposal
  }
  const isRouted = !chosen && lasting.some(({ isLabelled }) => isLabelled)
  const route = isRouted ? {} : routeTo(entry, answers.host)
  return { ...withDeclaration(proposal, entry.name, { role: "instance", ...route }), entry: entry.name }
}

const withMigration: Step = (proposal, { project, services, answers }) => {
  const running = withRole(proposal, services, "instance", "worker")
  const own = running.filter(({ hasCode }) => hasCode)
  const once = running.filter(({ name }) => proposal.services[name]?.once)
  const found =
    answers.release === undefined
      ? migrationOf(project, own, once)
      : { release: releaseIn(answers.release, services), otherReleases: [], isReleaseDeclared: true }
  const { release } = found
  if (typeof release !== "object" || release.run !== undefined) return { ...proposal, ...found }
  const { build } = proposal.services[release.service] ?? {}
  const declarations = {
    ...proposal.services,
    [release.service]: { role: "none", ...(build && { build }) },
  } as const
  return { ...proposal, ...found, services: declarations }
}

function releaseIn(answer: string, services: readonly Service[]): Release | undefined {
  if (answer === "none" || answer === "start") return answer === "start" ? "atStart" : undefined
  const [, name = "", run] = /^([^:]*)(?::(.*))?$/s.exec(answer) ?? []
  if (!services.some((one) => one.name === name.trim()))
    throw refusal(
      `--release ${JSON.stringify(answer)} names no service; write "SERVICE: COMMAND", SERVICE, start or none`,
    )
  return { service: name.trim(), ...(run?.trim() && { run: run.trim() }) }
}

/** Where a worker is built from the same folder, that one is taken to run the jobs. */
const withCopies: Step = (proposal, { project, services, answers }) => {
  if (answers.copies !== undefined)
    return { ...proposal, singletonBecause: answers.copies === "1" ? "you chose that" : undefined }
  const contextsOf = (role: Role): readonly string[] =>
    withRole(proposal, services, role).flatMap(({ dockerfile, kind }) =>
      dockerfile && !kind ? dockerfile.context : [],
    )
  const contexts = contextsOf("instance").filter((context) => !contextsOf("worker").includes(context))
  return { ...proposal, singletonBecause: proposal.singletonBecause ?? jobsIn(project, contexts) }
}

const withFolders: Step = (first, { project, commit, services, answers }) => {
  const { sections } = load(project, first.files)
  const isRelease = ({ name }: Service): boolean =>
    typeof first.release === "object" && first.release.service === name
  const running = services.filter((one) => first.services[one.name]?.role !== "none" || isRelease(one))
  const mounts = (service: Service) => mountsOf(first, service, commit, sections)
  const contexts = running.flatMap(({ dockerfile }) => dockerfile?.context ?? [])
  const own = withRole(first, services, "instance").filter(
    ({ hasCode, name }) => hasCode && !first.services[name]?.once,
  )
  const folders =
    answers.data === undefined
      ? own.flatMap((service) =>
          uploadFoldersOf(project, service, mounts(service)).map((path) => [service.name, path] as const),
        )
      : listIn(answers.data).map((written) => {
          const usual = own.find(({ kind }) => !kind)?.name ?? first.entry ?? ""
          const [path = "", name = usual] = written.split(":").reverse()
          const { workingFolder = "" } = serviceNamed("data", name, services).dockerfile ?? {}
          return [
            name,
            path.startsWith("/") ? path : `${workingFolder.replace(/\/$/, "")}/${path.replace(/^\.\//, "")}`,
          ] as const
        })
  const isChosen = ({ member, target }: ReturnType<typeof mounts>[number]): boolean =>
    folders.some(([name, path]) => name === member.name && path === target)
  return folders.reduce(
    (proposal, [name, path]) => withData(proposal, name, path),
    withMounts(
      first,
      running.flatMap(mounts).filter((use) => !isChosen(use)),
      contexts,
      commit,
    ),
  )
}

const withBuildEnv: Step = (proposal, { project, services }) => {
  const names = services
    .filter(({ name }) => proposal.services[name]?.role !== "none")
    .flatMap(({ name, tree }) =>
      fixedValuesOf(tree).flatMap((one) =>
        proposal.services[name]?.build && one.field.endsWith(".image") ? [] : valueIn(one).unset,
      ),
    )
  const catalog = names.length > 0 ? catalogOf(project) : []
  const values = names.flatMap((name) => {
    const { example } = variableNamed(catalog, name)
    return example ? [[name, example] as const] : []
  })
  return { ...proposal, buildEnv: Object.fromEntries(values) }
}
