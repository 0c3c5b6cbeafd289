// An image without a build may be the repository's own. Commits deploy it only if immunity.yaml names its Dockerfile.
import { posix } from "node:path"
import { textAt } from "../../../config/compose/yaml-tree.ts"
import { nameOfImage } from "../../../core/model/known-images.ts"
import { type Dockerfile, dockerfilesOf, isDevelopmentImage } from "../dockerfiles.ts"
import { readPackage } from "../package-json.ts"
import type { Project } from "../project.ts"
import { type Service, servicesIn } from "./services.ts"

type Dockerfiles = readonly [Dockerfile, ...Dockerfile[]]

const plain = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9]/g, "")
const wordsOf = (text: string): readonly string[] =>
  text
    .toLowerCase()
    .split(/[^a-z]+/)
    .filter((word) => word.length > 1 && !/^(docker(file)?|prod)$/.test(word))

export const repositoryNames = (project: Project, known: readonly string[]): readonly string[] =>
  [
    ...known,
    readPackage(project)?.name ?? "",
    /^module (\S+?)(\/v\d+)?$/m.exec(project.read("go.mod") ?? "")?.[1] ?? "",
  ]
    .map((name) => plain(posix.basename(name, ".git")))
    .filter((name) => name.length > 2)

/** By service: the Dockerfiles that may build its image, the most likely first. `names`: those of the repository. */
export function unbuiltImages(
  project: Project,
  files: readonly string[],
  names: readonly string[],
): ReadonlyMap<string, Dockerfiles> {
  const services = servicesIn(project, files)
  const unknown = services.filter(
    ({ dockerfile, kind, hasCode, image }) => image && !dockerfile && !kind && !hasCode,
  )
  const dockerfiles = unknown.length > 0 ? dockerfilesOf(project) : []
  const neighbours = project.files
    .filter((file) => /compose[^/]*\.ya?ml$/.test(file) && !files.includes(file))
    .slice(0, unknown.length > 0 ? 10 : 0)
    .flatMap((file) => {
      try {
        return servicesIn(project, [file])
      } catch {
        return []
      }
    })
  /** Another Compose file builds the same image, or the same service from the same folder; or the path has its name. */
  const likeness = ({ name, image }: Service, { path, context }: Dockerfile): number =>
    4 *
      Number(
        neighbours.some(
          ({ tree, dockerfile }) => textAt(tree, "image") === image && dockerfile?.path === path,
        ),
      ) +
    2 * Number(neighbours.some((other) => other.name === name && other.dockerfile?.context === context)) +
    Number(wordsOf(path).some((word) => wordsOf(`${nameOfImage(image)} ${name}`).includes(word)))
  const isOwn = (service: Service): boolean =>
    /^\$\{|\/\$\{[^/]*$/.test(service.image) ||
    names.some((name) => plain(service.image.replace(/:[^/]*$/, "")).includes(name)) ||
    dockerfiles.some((one) => likeness(service, one) > 0)
  const evident = unknown.filter(isOwn)
  // The only service that nothing else explains may be published under another name.
  const tops = unknown.filter(({ name }) => !unknown.some(({ dependsOn }) => dependsOn.includes(name)))
  const isOnlyOne = evident.length === 0 && !services.some(({ hasCode }) => hasCode) && tops.length === 1
  const sameImage = (found: readonly Service[]) =>
    unknown.filter(({ image }) => found.some((one) => one.image === image))
  const own = sameImage(
    isOnlyOne
      ? tops.filter(
          ({ name, dependsOn }) => dependsOn.length > 0 || /^(web|app|server|api|backend)$/.test(name),
        )
      : evident,
  )
  return new Map(
    own.flatMap((service) => {
      const rank = (one: Dockerfile): number =>
        8 * Number(isDevelopmentImage(one)) -
        Math.max(...sameImage([service]).map((other) => likeness(other, one)))
      const [best, ...others] = dockerfiles.toSorted((a, b) => rank(a) - rank(b))
      return best ? [[service.name, [best, ...others]] as const] : []
    }),
  )
}
