import { existsSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { join, resolve } from "node:path"
import { artifactFolder } from "../agent/artifacts/artifacts.ts"
import { mixedTransfer } from "../agent/artifacts/mixed-transfer.ts"
import { processSandbox } from "../agent/jobs/confine.ts"
import type { Digest } from "../core/model/ids.ts"
import { writeAtomically } from "../lib/atomic-file.ts"
import { errorText } from "../lib/error-text.ts"
import type { ArtifactTransfer, Trees } from "../ports/artifacts.ts"
import type { Builder } from "../ports/builder.ts"
import type { Compute } from "../ports/compute.ts"
import type { NodeRuntimes } from "../ports/node-runtimes.ts"
import type { Sandbox } from "../ports/sandbox.ts"
import { processBuilder, provenancesIn, treesOfImages } from "../providers/builder/index.ts"
import { systemClock } from "../providers/clock/system.ts"
import { ContainerSpecs, processCompute, sideBySide } from "../providers/compute/index.ts"
import { engineSockets, findEngine } from "../providers/containers/index.ts"
import { noEngine } from "./compute-choice.ts"
import { type ContainerOptions, type ContainerProviders, containerProviders } from "./container-providers.ts"
import { engineFile } from "./folders.ts"
import { serverNodes } from "./server-nodes.ts"

/** Without `socket`, the engine is looked for when the first image needs it. */
export type LocalOptions = Omit<ContainerOptions, "socket" | "artifacts" | "networkOf" | "isolation"> & {
  readonly socket?: string | undefined
  /** For builds without a Dockerfile; absent: that of an agent. */
  readonly sandbox?: Sandbox | undefined
}

export type LocalProviders = {
  readonly artifacts: Trees
  readonly runtimes: NodeRuntimes
  readonly transfer: ArtifactTransfer
  readonly builder: Builder
  readonly compute: Compute
}

/** The providers of `--compute process`: processes, and containers for applications with `build.dockerfile`. */
export function localProviders(options: LocalOptions): LocalProviders {
  const { dir, path, host, sandbox = processSandbox } = options
  const artifacts = artifactFolder(join(dir, "artifacts"))
  const runtimes = serverNodes(resolve(dir))
  const provenances = provenancesIn(join(dir, "images"))
  const isImage = async (digest: Digest): Promise<boolean> => (await provenances.of(digest)) !== undefined
  const trees = treesOfImages(provenances, artifacts)
  const folderBuilder = processBuilder({ sandbox, artifacts, path })

  let opening: Promise<ContainerProviders> | undefined
  /** A failure is not kept, so that an engine can be installed while the agent runs. */
  const containers = (): Promise<ContainerProviders> => {
    opening ??= socketFor(options)
      .then((socket) => containerProviders({ ...options, socket, artifacts }))
      .catch((error: unknown) => {
        opening = undefined
        throw error
      })
    return opening
  }

  const hasUsedEngine = (): boolean => existsSync(join(dir, engineFile))

  return {
    runtimes,
    artifacts: {
      lacks: async (digest) => (await trees.lacks?.(digest)) ?? false,
      copy: async (digest, folder) => ((await isImage(digest)) ? trees : artifacts).copy(digest, folder),
    },
    transfer: mixedTransfer({
      dir: join(dir, "artifacts-incoming"),
      folders: artifacts,
      isImage,
      images: async () => (await containers()).transfer,
    }),
    builder: {
      // A server that has never used an engine has no cache there, and need not have an engine.
      forgetCache: async (app, signal) =>
        hasUsedEngine() ? (await containers()).builder.forgetCache?.(app, signal) : undefined,
      makeRoom: async (signal) =>
        hasUsedEngine() ? (await containers()).builder.makeRoom?.(signal) : undefined,
      build: (spec, log, signal) =>
        spec.dockerfile === undefined && spec.images === undefined
          ? folderBuilder.build(spec, log, signal)
          : containers().then(
              ({ builder }) => builder.build(spec, log, signal),
              (error: unknown) => ({ kind: "failed", because: errorText(error) }),
            ),
    },
    compute: sideBySide({
      dir,
      processes: processCompute({ dir, artifacts, clock: systemClock, path, runtimes, host }),
      containers: async () => (await containers()).compute,
    }),
  }
}

/** The socket of an engine that responds, if there is one. `chosen`: the only one to try. */
export async function engineSocket(chosen?: string): Promise<string | undefined> {
  if (chosen === noEngine) return undefined
  return findEngine(chosen === undefined ? engineSockets(process.env) : [chosen]).catch(() => undefined)
}

/** An agent with containers stays with their engine, even while it is down and another one responds. */
async function socketFor({ dir, socket }: LocalOptions): Promise<string> {
  if (socket === noEngine)
    throw new Error(
      "build.dockerfile is turned off on this server by --engine none; remove that option, or use start without build.dockerfile",
    )
  const file = join(dir, engineFile)
  const previous = await readFile(file, "utf8").catch(() => undefined)
  const isInUse = previous !== undefined && !new ContainerSpecs(dir).isEmpty()
  const chosen = isInUse
    ? (socket ?? previous)
    : await findEngine(socket === undefined ? engineSockets(process.env) : [socket])
  if (chosen !== previous) await writeAtomically(file, chosen)
  return chosen
}
