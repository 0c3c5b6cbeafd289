import { realpathSync } from "node:fs"
import { basename, posix } from "node:path"
import {
  describeService,
  imageOf,
  isVersionOf,
  type ServiceDefinition,
  serviceEngines,
} from "../../core/model/services.ts"
import { closedAbove } from "../../lib/closed-folders.ts"
import { errorText } from "../../lib/error-text.ts"
import type { ServiceContainers } from "../../providers/containers/service-containers.ts"
import { engines } from "../engines/index.ts"
import { containersOf, nobody } from "./containers.ts"
import { installedPrograms, versionIn, versionOf } from "./programs.ts"
import type { ServiceServer, Software } from "./records.ts"
import { findProgram } from "./runtime.ts"

type Search = {
  /** In the order of preference. */
  readonly kinds: readonly Software["kind"][]
  /** Pulls the image even if the engine has it, because its tag may have moved. */
  readonly refreshes?: boolean
  /** It runs in a throwaway environment, which mounts its folder elsewhere. */
  readonly isDisposable?: boolean
  readonly signal: AbortSignal
}

/** Finds the program or the image that runs a definition. Throws with what to install. */
export async function findSoftware(
  server: ServiceServer,
  definition: ServiceDefinition,
  search: Search,
): Promise<Software> {
  if (process.platform !== "linux")
    throw new Error("services need Linux; set the address of an external one with immunity config set")
  const problems: string[] = []
  for (const kind of search.kinds)
    try {
      if (kind === "image") return await findImage(server, definition, search)
      if (!definition.image) return findInstalled(server, definition, search)
    } catch (error) {
      search.signal.throwIfAborted()
      problems.push(
        `from ${kind === "image" ? `the image ${imageOf(definition)}` : "a program of this machine"} (${errorText(error)})`,
      )
    }
  throw new Error(`${describeService(definition)} cannot run ${problems.join(", nor ")}`)
}

function findInstalled(
  { agentDir }: ServiceServer,
  { engine = "postgresql", version: wanted }: ServiceDefinition,
  { isDisposable }: Search,
): Software {
  const { family } = serviceEngines[engine]
  // Distributions install MariaDB for MySQL, but the two count their versions differently.
  const isKind = (path: string): boolean =>
    family !== "mysql" ||
    (engine === "mysql" && wanted === undefined) ||
    (basename(realpathSync(path)) === "mariadbd") === (engine === "mariadb")
  const installed = installedPrograms(family)
    .filter(isKind)
    .map((path) => ({ kind: "program", path, version: versionOf(path) }) as const)
    .sort((a, b) => b.version.localeCompare(a.version, "en", { numeric: true }))
  const found = installed.find(({ version }) => isVersionOf(version, wanted))
  if (!found)
    throw new Error(
      installed.length > 0
        ? `it has only version ${installed.map(({ version }) => version).join(" and ")}; install version ${wanted}, or declare an installed one`
        : `none is installed; install the package ${engine === "mysql" && wanted ? "mysql-server" : engines[family].package}`,
    )
  const closed =
    process.getuid?.() === 0 && !isDisposable ? closedAbove(`${realpathSync(agentDir)}/services`) : []
  if (closed.length > 0)
    throw new Error(
      `it must not run as root, and other users cannot enter ${closed.join(", ")}; allow that with chmod o+x`,
    )
  return found
}

async function findImage(
  server: ServiceServer,
  definition: ServiceDefinition,
  { refreshes, signal }: Search,
): Promise<Software> {
  const [containers, reference] = [await containersOf(server), imageOf(definition)]
  const known = await containers.image(reference)
  // An image that was built or loaded on this machine cannot be pulled.
  if (!known || refreshes)
    await containers.pull(reference, signal).catch((error: unknown) => known ?? Promise.reject(error))
  const image = await containers.image(reference)
  if (!image) throw new Error("the container engine cannot find it after pulling it")
  if (!definition.engine) {
    const volumes = [...image.volumes, ...definition.volumes].map((path) => posix.resolve("/", path))
    return { kind: "image", id: image.id, volumes: [...new Set(volumes)].sort() }
  }
  const version = await engineVersionIn(containers, image.id, definition, signal)
  if (!isVersionOf(version, definition.version))
    throw new Error(`it contains version ${version}; declare that version`)
  return { kind: "image", id: image.id, volumes: [], version }
}

/** Throws if the image lacks the programs of the definition's engine. */
export async function engineVersionIn(
  containers: ServiceContainers,
  image: string,
  definition: ServiceDefinition,
  signal: AbortSignal,
): Promise<string> {
  const { engine = "postgresql", compose } = definition
  const entrypoint = ["sh", "-c", `"$(${findProgram(definition)})" --version`]
  const { code, output } = await containers.run({ image, entrypoint, user: nobody, mounts: [] }, signal)
  const version = code === 0 ? versionIn(output) : undefined
  if (version !== undefined) return version
  const fix = compose ? "set engine: none for it in immunity.yaml" : "replace engine with port and volumes"
  throw new Error(`it lacks the programs of ${serviceEngines[engine].title}; ${fix}`)
}
