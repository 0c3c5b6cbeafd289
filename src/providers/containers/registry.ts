import type { IncomingMessage } from "node:http"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import type { Digest } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import { retryDelaysMs } from "../../lib/http-client.ts"
import type { RegistryLogin } from "../../ports/containers.ts"
import { BuildLine, read } from "./api-schemas.ts"
import { open } from "./wire.ts"

/** Pushes the image with this tag; returns the digest of its manifest in the registry. */
export async function pushImage(
  socket: string,
  { repo, tag }: { readonly repo: string; readonly tag: string },
  login: RegistryLogin | undefined,
  signal: AbortSignal,
): Promise<Digest> {
  const path = `/images/${repo}/push`
  const response = await open(socket, {
    method: "POST",
    path,
    query: { tag },
    headers: auth(repo, login),
    signal,
  })
  let manifest: string | undefined
  for await (const { status } of linesOf(response))
    manifest = /\bdigest: (sha256:[0-9a-f]{64})\b/.exec(status ?? "")?.[1] ?? manifest
  if (manifest === undefined) throw new Error(`the engine did not report the image's digest in ${repo}`)
  return manifest as Digest
}

/** Fetches a manifest and everything that it names. `manifest` is a digest or a tag. */
export async function pullImage(
  socket: string,
  { repository, manifest }: { readonly repository: string; readonly manifest: string },
  login: RegistryLogin | undefined,
  signal: AbortSignal,
): Promise<void> {
  const query = { fromImage: repository, tag: manifest }
  const headers = auth(repository, login)
  for (let attempt = 0; ; attempt++) {
    try {
      const response = await open(socket, { method: "POST", path: "/images/create", query, headers, signal })
      for await (const _ of linesOf(response)) signal.throwIfAborted()
      return
    } catch (error) {
      const delay = retryDelaysMs[attempt]
      if (delay === undefined || !temporaryFailure.test(errorText(error))) throw error
      await sleep(delay, undefined, { signal })
    }
  }
}

/** Engines report the registry's status only as text. */
const temporaryFailure = /too ?many ?requests|unexpected (HTTP )?status.*\b5\d\d\b/i

/** Engines return 200 first and report errors in a later line. */
async function* linesOf(response: IncomingMessage): AsyncGenerator<{ readonly status?: string | null }> {
  for await (const line of createInterface({ input: response })) {
    if (line.trim() === "") continue
    const output = read(BuildLine, JSON.parse(line))
    if (output.error) throw new Error(output.error.trim())
    yield output
  }
}

/**
 * The login header, padded, since Podman requires that. Docker rejects a push without the header, even to a
 * registry without a login.
 */
function auth(repository: string, login: RegistryLogin | undefined): Readonly<Record<string, string>> {
  const who = login ? { ...login, serveraddress: repository.slice(0, repository.indexOf("/")) } : {}
  const text = Buffer.from(JSON.stringify(who)).toString("base64")
  return { "x-registry-auth": text.replaceAll("+", "-").replaceAll("/", "_") }
}
