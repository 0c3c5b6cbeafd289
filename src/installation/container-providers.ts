import { realpathSync } from "node:fs"
import { join } from "node:path"
import { type ArtifactFolder, discard } from "../agent/artifacts/artifacts.ts"
import { type ImageTransfer, imageTransfer } from "../agent/artifacts/image-transfer.ts"
import { processSandbox } from "../agent/jobs/confine.ts"
import { selfSigned } from "../agent/trust/certificate.ts"
import type { Trees } from "../ports/artifacts.ts"
import type { Builder } from "../ports/builder.ts"
import type { Compute } from "../ports/compute.ts"
import type { Images } from "../ports/containers.ts"
import {
  addressesIn,
  dockerBuilder,
  groupArtifacts,
  objectionTo,
  provenancesIn,
  treesOfImages,
} from "../providers/builder/index.ts"
import { systemClock } from "../providers/clock/system.ts"
import { dockerCompute, type GroupParts, withGroups } from "../providers/compute/index.ts"
import {
  type DockerEngineParts,
  dockerEngine,
  groupEngine,
  registryImages,
} from "../providers/containers/index.ts"
import { distributionRegistry } from "../providers/registry/index.ts"
import { noEngine, type RegistryChoice } from "./compute-choice.ts"
import { keyIn } from "./folders.ts"

export type ContainerOptions = {
  /** The agent's folder. */
  readonly dir: string
  readonly socket: string
  readonly registry?: RegistryChoice | undefined
  readonly artifacts: ArtifactFolder
  /** The PATH of build commands. */
  readonly path: string
  /** The address at which containers are published; absent: loopback. */
  readonly host?: string | undefined
  readonly networkOf?: DockerEngineParts["networkOf"]
  readonly priority?: DockerEngineParts["priority"]
  readonly isolation?: GroupParts["isolation"]
}

export type ContainerProviders = {
  readonly images: Images
  readonly addressOf: ReturnType<typeof addressesIn>
  readonly trees: Trees
  readonly transfer: ImageTransfer
  readonly builder: Builder
  readonly compute: Compute
}

/** Everything that builds, transfers and runs images with one engine. It does not contact the engine. */
export async function containerProviders(options: ContainerOptions): Promise<ContainerProviders> {
  const { dir, socket, artifacts, path, host, networkOf, isolation, priority } = options
  const [clock, sandbox, key] = [systemClock, processSandbox, keyIn(dir)]
  const provenances = provenancesIn(join(dir, "images"))
  // Engines report resolved paths; with others, a container's own folders would look like a change.
  const [configurations, data] = [join(realpathSync(dir), "handed"), join(realpathSync(dir), "data")]
  const cacheFile = join(dir, "build-cache.json")
  const containers = dockerEngine({
    socket,
    owner: key,
    host,
    configurations,
    data,
    networkOf,
    cacheFile,
    priority,
  })
  const images = socket === noEngine ? registryImages({ dir: join(dir, "registry-images") }) : containers
  const { repository, login: loginFile } = options.registry ?? {}
  const registry = distributionRegistry({ containers: images, provenances, repository, loginFile })
  const objection = objectionTo(provenances, containers, registry)
  const engine = groupEngine(socket, key, host, priority)
  const groups = {
    ...{ dir: realpathSync(dir), dataRoot: data, containers, engine, clock, key, isolation },
    artifactOf: groupArtifacts(provenances, containers, artifacts.at),
    issueCertificate: selfSigned,
  }
  const passing = join(dir, "images-passing")
  // Removes partial transfers of an agent that died.
  await discard(passing)
  return {
    images,
    addressOf: addressesIn(provenances, registry),
    trees: treesOfImages(provenances, artifacts),
    transfer: imageTransfer({ dir: passing, containers: images, provenances, artifacts, registry }),
    builder: dockerBuilder({
      sandbox,
      artifacts,
      path,
      containers: images,
      clock,
      provenances,
      registry,
      requireGroups: (signal) => engine.requireSupport(signal),
    }),
    compute: withGroups(
      dockerCompute({ dir, configurations, data, containers, clock, key, objection }),
      groups,
    ),
  }
}
