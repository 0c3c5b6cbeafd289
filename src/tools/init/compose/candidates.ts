// Finds the Compose files that describe production, and their services that are built from the repository.

import { posix } from "node:path"
import { kindOfImage } from "../../../core/model/known-images.ts"
import { splitImage } from "../../../core/model/services.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import {
  type Dockerfile,
  forDevelopment,
  forProduction,
  hasCode,
  isDevelopmentImage,
  isForDevelopment,
  isFrontend,
  readDockerfile,
} from "../dockerfiles.ts"
import { readPackage } from "../package-json.ts"
import type { Project } from "../project.ts"
import type { Compose, ComposeService } from "./model.ts"
import { composeFile, readCompose } from "./read.ts"

export type Repository = { readonly dockerfiles: readonly Dockerfile[]; readonly names: readonly string[] }

/** A service with the repository's code, and the Dockerfiles that may build it, the most likely first. */
export type Application = {
  readonly service: ComposeService
  readonly dockerfiles: readonly [Dockerfile, ...Dockerfile[]]
}

const maxFiles = 30
const usualName = /(^|\/)(docker-)?compose\.ya?ml$/
const plain = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9]/g, "")

export const repositoryNames = (project: Project, known: readonly string[]): readonly string[] =>
  [
    ...known,
    readPackage(project)?.name ?? "",
    /^module (\S+?)(\/v\d+)?$/m.exec(project.read("go.mod") ?? "")?.[1] ?? "",
  ]
    .map((name) => plain(posix.basename(name, ".git")))
    .filter((name) => name.length > 2)

/** `usable`: each file with those that it overrides, the most likely first. `unused`: a note for each usual file that is not. */
export function composeCandidates(
  project: Project,
  repository: Repository,
  isOwn: (path: string) => boolean,
): { readonly usable: readonly (readonly string[])[]; readonly unused: readonly string[] } {
  const rank = (file: string): number =>
    8 * Number(forDevelopment.test(file)) +
    4 * Number(/example|sample|override/.test(file)) -
    2 * Number(forProduction.test(file)) -
    Number(usualName.test(file)) -
    Number(/postgres|basic/.test(file)) / 2 +
    file.split("/").length +
    file.length / 100
  const all = project.files
    .filter(
      (file) =>
        (composeFile.test(file) || /compose\/[^/]+\.ya?ml$/.test(file)) &&
        isOwn(file) &&
        !/(^|[/._-])(devcontainer|github|tests?|e2e|ci)[/._-]/.test(file),
    )
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, maxFiles)
  const read = all.map((file) => {
    const alone = readCompose(project, [file])
    const base = all.find(
      (other) => other !== file && usualName.test(other) && posix.dirname(other) === posix.dirname(file),
    )
    const isPartial = !("problem" in alone) && alone.services.some(({ image, build }) => !image && !build)
    const files = isPartial && base ? [base, file] : [file]
    const compose = files.length > 1 ? readCompose(project, files) : alone
    const applications = "problem" in compose ? [] : applicationsOf(project, compose, repository)
    return { file, files, compose, applications }
  })
  const isDevelopment = ({ file, applications }: (typeof read)[number]): boolean =>
    forDevelopment.test(file) || applications.every(({ dockerfiles }) => isDevelopmentImage(dockerfiles[0]))
  const reloads = ({ applications: [web] }: (typeof read)[number]): number =>
    Number(isForDevelopment(web?.service.command?.join(" ")))
  const usable = read
    .filter((one) => one.applications.length > 0 && !isDevelopment(one))
    .toSorted((a, b) => reloads(a) - reloads(b))
  // Going on without a broken file would lose its services, so reading it must show the error.
  const broken = read.filter(
    ({ file, compose }) => usualName.test(file) && !file.includes("/") && "problem" in compose,
  )
  const unused = read
    .filter((one) => !usable.includes(one) && usualName.test(one.file))
    .map(({ file, compose, applications }) =>
      "problem" in compose
        ? `${file} is not used: ${compose.problem}`
        : `${file}, with ${[...compose.services.map(({ name }) => name), ...compose.volumes.map((name) => `the volume ${name}`)].join(", ")}, is not used, because ${applications.length > 0 ? "it is for development" : "none of its services is built from this repository's code"}`,
    )
  return { usable: (usable.length > 0 ? usable : broken).map(({ files }) => files), unused }
}

/** The services that have the repository's code, the most likely web server first. */
export function applicationsOf(
  project: Project,
  { services }: Compose,
  repository: Repository,
): readonly Application[] {
  const direct = services.flatMap((service) =>
    applicationOf(service, candidatesFor(project, service, services, repository)),
  )
  // The image of the only service that nothing else explains may be published under another name.
  const unexplained = services.filter(
    ({ image, build, ports }) => image && !build && !kindOfImage(image) && ports.length > 0,
  )
  const tops = unexplained.filter(
    ({ name }) =>
      !services.some(
        (other) => !kindOfImage(other.image ?? "") && other.dependsOn.some((one) => one.name === name),
      ),
  )
  const isLikely =
    tops.length === 1 &&
    (tops[0]?.dependsOn.length || /^(web|app|server|api|backend)$/.test(tops[0]?.name ?? ""))
  const all =
    direct.length > 0 || !isLikely
      ? direct
      : services
          .filter(({ image }) => image === tops[0]?.image)
          .flatMap((service) => applicationOf(service, repository.dockerfiles))
  const rank = ({ service, dockerfiles: [dockerfile] }: Application): number =>
    8 * Number(service.ports.length === 0 && !service.healthTest?.join().includes("http")) +
    4 *
      Number(
        /work|celery|beat|cron|schedul|queue|migrat|flower|sidekiq|consumer|init|setup|test/i.test(
          service.name,
        ),
      ) +
    2 * Number(isFrontend(dockerfile) || /front|client|^ui$/i.test(service.name)) +
    Number(service.profiles.length > 0) / 2 -
    Number(
      service.dependsOn.some(
        ({ name }) => kindOfImage(services.find((other) => other.name === name)?.image ?? "") === "database",
      ),
    )
  return all.toSorted((a, b) => rank(a) - rank(b))
}

const applicationOf = (
  service: ComposeService,
  [first, ...others]: readonly Dockerfile[],
): readonly Application[] => (first ? [{ service, dockerfiles: [first, ...others] }] : [])

function candidatesFor(
  project: Project,
  service: ComposeService,
  services: readonly ComposeService[],
  { dockerfiles, names }: Repository,
): readonly Dockerfile[] {
  const { image = "" } = service
  const build = service.build ?? services.find((other) => other.image === image && other.build)?.build
  if (build) {
    if (!project.files.includes(build.dockerfile) || /^(\.\.|\/|~)/.test(build.context)) return []
    const target = forDevelopment.test(build.target ?? "") ? undefined : build.target
    const declared = readDockerfile(project, build.dockerfile, { context: build.context, target })
    const ofProduction = dockerfiles.filter(
      (other) => other.context === build.context && !isDevelopmentImage(other),
    )
    const mountsCode = service.mounts.some(
      ({ kind, source = "" }) => (kind === "bind" && isWithin(source, [build.context])) || source === ".",
    )
    if (!hasCode(declared))
      return kindOfImage(declared.base) ? [] : [...ofProduction, ...(mountsCode ? [declared] : [])]
    return isDevelopmentImage(declared) ? [...ofProduction, declared] : [declared]
  }
  const parts = splitImage(image).repository.split("/").slice(-2).map(plain)
  if (
    kindOfImage(image) ||
    !parts.some((part) => part.length > 2 && names.some((name) => part.includes(name) || name.includes(part)))
  )
    return []
  // An image such as shop-api belongs to the Dockerfile that has this word in its path.
  const words = `${posix.basename(image)} ${service.name}`
    .toLowerCase()
    .split(/[^a-z]+/)
    .filter((word) => word.length > 1 && !names.includes(word))
  const matches = ({ path }: Dockerfile): number =>
    Number(
      path
        .toLowerCase()
        .split(/[^a-z]+/)
        .some((word) => words.includes(word) && !/^(app|docker|latest)$/.test(word)),
    )
  const production = dockerfiles.filter((one) => !isDevelopmentImage(one))
  return (production.length > 0 ? production : dockerfiles).toSorted((a, b) => matches(b) - matches(a))
}
