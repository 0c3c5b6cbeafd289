import { spawn } from "node:child_process"
import { mkdtemp, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Digest } from "../../core/model/ids.ts"
import type { BuildVariables } from "../../ports/builder.ts"
import type { ImageSpec } from "../../ports/containers.ts"
import { BuildLine, digestOf, read } from "./api-schemas.ts"
import { withBuildVariables } from "./build-secrets.ts"
import { open } from "./wire.ts"

/** The memory limit of a build; one that needs more is stopped. */
const memory = 4 * 1024 ** 3

/**
 * Builds an image from a folder with a Dockerfile. Equal folders at equal commits give equal images if the
 * engine can set times, as Podman can.
 */
export async function buildImage(
  socket: string,
  spec: ImageSpec & BuildVariables,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<Digest> {
  const file = { dockerfile: spec.dockerfile ?? "Dockerfile" }
  const image = await withBuildVariables(socket, spec, signal, (variables) =>
    build(socket, spec.context, { ...query(spec.network), ...file, ...variables }, log, signal),
  )
  const labels = labelsOf(spec)
  return labels === undefined ? image : labelled(socket, image, labels, signal)
}

/**
 * A separate step, because Podman writes labels given beside a Dockerfile in random order, which changes the
 * image's digest.
 */
async function labelled(
  socket: string,
  image: Digest,
  labels: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Digest> {
  const folder = await mkdtemp(join(tmpdir(), "immunity-labels-"))
  try {
    const words = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    const dockerfile = `FROM ${image.slice("sha256:".length)}\nLABEL ${words.join(" ")}\n`
    await writeFile(join(folder, "Dockerfile"), dockerfile)
    return await build(socket, folder, query("none"), () => undefined, signal)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function build(
  socket: string,
  context: string,
  parameters: Readonly<Record<string, string>>,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<Digest> {
  const tar = packed(context)
  try {
    const response = await open(socket, {
      method: "POST",
      path: "/build",
      query: parameters,
      tar: tar.stdout,
      signal,
    })
    let id: string | undefined
    for await (const line of createInterface({ input: response })) {
      if (line.trim() === "") continue
      const output = read(BuildLine, JSON.parse(line))
      if (output.stream) log(Buffer.from(output.stream))
      if (output.error) throw new Error(output.error.trim())
      id = output.aux?.ID ?? id
    }
    if (id === undefined)
      throw new Error("the container engine finished the build without reporting an image ID")
    return digestOf(id)
  } finally {
    tar.kill("SIGKILL")
  }
}

/** The folder as a tar that depends on its content alone. */
const packed = (folder: string) =>
  spawn(
    "tar",
    ["-c", "--sort=name", "--mtime=@0", "--numeric-owner", "--owner=0", "--group=0", "-C", folder, "."],
    { stdio: ["ignore", "pipe", "ignore"] },
  )

/**
 * Labels of the OCI image specification. The creation date is the commit's, since the time of the build would
 * change the image's digest.
 */
function labelsOf({ commit, origin }: ImageSpec): Readonly<Record<string, string>> | undefined {
  if (commit === undefined) return undefined
  const { source, committedAt } = origin ?? {}
  return {
    "org.opencontainers.image.revision": commit,
    "org.opencontainers.image.version": commit.slice(0, 7),
    ...(source === undefined ? {} : { "org.opencontainers.image.source": source }),
    ...(committedAt === undefined
      ? {}
      : { "org.opencontainers.image.created": new Date(committedAt).toISOString() }),
  }
}

const query = (network: ImageSpec["network"]): Readonly<Record<string, string>> => ({
  ...(network === "none" ? { networkmode: "none" } : {}),
  // The option's name in Podman.
  timestamp: "0",
  rm: "true",
  forcerm: "true",
  memory: String(memory),
})
