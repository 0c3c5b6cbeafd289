import { randomUUID } from "node:crypto"
import { readFile, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { Type } from "typebox"
import type { BuildVariables } from "../../ports/builder.ts"
import type { ImageSpec } from "../../ports/containers.ts"
import { read } from "./api-schemas.ts"
import { callEngine } from "./wire.ts"

const EngineVersion = Type.Object({
  Components: Type.Optional(Type.Array(Type.Object({ Name: Type.String(), Version: Type.String() }))),
})

/**
 * Calls `build` with the query parameters for a Dockerfile's `ARG`s and secret mounts. Secrets are never build
 * arguments, because those are recorded in the image's history.
 */
export async function withBuildVariables<T>(
  socket: string,
  { context, dockerfile: file = "Dockerfile", variables = {}, secrets = {} }: BuildVariables & ImageSpec,
  signal: AbortSignal,
  build: (query: Readonly<Record<string, string>>) => Promise<T>,
): Promise<T> {
  const all = Object.entries({ ...variables, ...secrets })
  if (all.length === 0) return build({})
  const dockerfile = (await readFile(join(context, file), "utf8"))
    .replaceAll(/^\s*#.*$/gm, "")
    .replaceAll(/\\\r?\n/g, " ")
  const declared = [...dockerfile.matchAll(/^\s*ARG\s+(.+)/gim)].flatMap(([, words = ""]) =>
    words.split(/\s+/).map((word) => word.replace(/=.*/, "")),
  )
  const exposed = declared.find((name) => Object.hasOwn(secrets, name))
  if (exposed !== undefined)
    throw new Error(
      `build.config: ${exposed} is a secret, and "ARG ${exposed}" would record it in the image; use RUN --mount=type=secret,id=${exposed}, or set it as a plain value`,
    )
  const buildargs = JSON.stringify(Object.fromEntries(all.filter(([name]) => declared.includes(name))))
  if (!/--mount=\S*type=secret/.test(dockerfile)) return build({ buildargs })

  await requireSecretMounts(socket, signal)
  const mounts = all.map(([id, value]) => ({ id, value, file: `immunity-secret-${randomUUID()}` }))
  try {
    for (const { file, value } of mounts) await writeFile(join(context, file), value, { mode: 0o600 })
    return await build({
      buildargs,
      secrets: JSON.stringify(mounts.map(({ id, file }) => `id=${id},src=${file}`)),
    })
  } finally {
    for (const { file } of mounts) await rm(join(context, file), { force: true })
  }
}

/** Podman moves secret files out of the context before it builds. Any other engine would let `COPY .` take them. */
async function requireSecretMounts(socket: string, signal: AbortSignal): Promise<void> {
  const { Components = [] } = read(
    EngineVersion,
    await callEngine(socket, { method: "GET", path: "/version", signal }),
  )
  const version = Components.find(({ Name }) => Name === "Podman Engine")?.Version ?? "0"
  if (version.localeCompare("4.3", "en", { numeric: true }) < 0)
    throw new Error(
      "RUN --mount=type=secret requires Podman 4.3 or later; with this engine, use the secret in build.command, or build the image in CI (build.by: ci)",
    )
}
