import { randomUUID } from "node:crypto"
import { rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { type Instruction, variablesOf } from "../../lib/dockerfile.ts"
import type { BuildVariables } from "../../ports/builder.ts"
import type { ImageSpec } from "../../ports/containers.ts"
import type { BuildFeatures } from "./build-features.ts"
import { type Offer, withSession } from "./build-session.ts"

type Builder = {
  readonly socket: string
  readonly features: BuildFeatures
  /** Only its interpreter knows which arguments and secrets such a file uses. */
  readonly hasOwnSyntax: boolean
  /** The context, if it goes through a session instead of the request. */
  readonly upload: Offer["context"]
  readonly signal: AbortSignal
}

/** They need no `ARG`, and the history does not record them. */
const proxyArgument = /^((https?|ftp|no|all)_proxy|(HTTPS?|FTP|NO|ALL)_PROXY)$/

/**
 * Calls `build` with the query parameters for a Dockerfile's `ARG`s and secret mounts. Secrets are never build
 * arguments, because those are recorded in the image's history.
 */
export async function withBuildVariables<T>(
  { context, variables = {}, secrets = {} }: BuildVariables & ImageSpec,
  instructions: readonly Instruction[],
  { socket, features, hasOwnSyntax, upload, signal }: Builder,
  build: (query: Readonly<Record<string, string>>, secretFiles: readonly string[]) => Promise<T>,
): Promise<T> {
  const all = Object.entries({ ...variables, ...secrets })
  const args = instructions.filter(({ keyword }) => keyword === "ARG").flatMap(variablesOf)
  const declared = args.map(([name]) => name)
  const exposed = declared.find((name) => Object.hasOwn(secrets, name))
  if (exposed !== undefined)
    throw new Error(
      `build.config: ${exposed} is a secret, and "ARG ${exposed}" would record it in the image; use RUN --mount=type=secret,id=${exposed}, or set it as a plain value`,
    )
  // Podman sets these itself, and a default in the Dockerfile takes precedence.
  const platform = Object.entries(features.isPodman ? {} : features.platform).filter(([name]) =>
    args.every(([other, value]) => other !== name || value === undefined || value.includes(name)),
  )
  const isUsed = (name: string): boolean =>
    hasOwnSyntax || declared.includes(name) || proxyArgument.test(name)
  // BUILDKIT_SYNTAX would override the choice of `withSyntax`.
  const buildargs = JSON.stringify(
    Object.fromEntries(
      [...platform, ...Object.entries(variables)].filter(
        ([name]) => isUsed(name) && name !== "BUILDKIT_SYNTAX",
      ),
    ),
  )
  const mountsSecret =
    hasOwnSyntax ||
    instructions.some(({ flags }) => flags.some((flag) => /^--mount=.*type=secret/.test(flag)))
  if (features.hasBuildKit && (mountsSecret || upload)) {
    const offer = { secrets: new Map(mountsSecret ? all : []), context: upload }
    return withSession(socket, offer, signal, (session) => build({ buildargs, ...session }, []))
  }
  if (!mountsSecret || (all.length === 0 && features.hasSecretFiles)) return build({ buildargs }, [])

  // Podman moves secret files out of the context before it builds. Any other engine would let `COPY .` take them.
  if (!features.hasSecretFiles)
    throw new Error(
      "RUN --mount=type=secret requires Docker 20.10 or Podman 4.3 or later; with this engine, use the secret in build.command, or build the image in CI (build.by: ci)",
    )
  const mounts = all.map(([id, value]) => ({ id, value, file: `immunity-secret-${randomUUID()}` }))
  try {
    for (const { file, value } of mounts) await writeFile(join(context, file), value, { mode: 0o600 })
    return await build(
      {
        buildargs,
        secrets: JSON.stringify(mounts.map(({ id, file }) => `id=${id},src=${file}`)),
      },
      mounts.map(({ file }) => file),
    )
  } finally {
    for (const { file } of mounts) await rm(join(context, file), { force: true })
  }
}
