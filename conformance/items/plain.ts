import type { CheckContext, Site } from "../product.ts"
import type { Backend, Seen } from "../support/backend.ts"
import { Client } from "../support/client.ts"
import type { Reply } from "../support/read-responses.ts"
import { becomes, must } from "../support/waiting.ts"

/** The timeouts of the router in front of the plain backend, in milliseconds. */
export const plainTimeouts = { headerTimeout: 1_500, responseTimeout: 1_500, idleTimeout: 20_000 } as const

/** The text of a request with the headers that every request needs. */
export function request(
  method: string,
  target: string,
  fields: readonly string[] = [],
  body = "",
  version = "HTTP/1.1",
): string {
  const lines = [`${method} ${target} ${version}`, "Host: x.test", ...fields]
  return `${lines.join("\r\n")}\r\n\r\n${body}`
}

/** Sends bytes on a connection of their own and waits for the first response, or the end. */
export async function exchange(
  context: CheckContext,
  site: Site,
  bytes: string,
  ...methods: readonly string[]
): Promise<{ readonly client: Client; readonly responses: readonly Reply[] }> {
  const client = await Client.connect(site.address, context.cleanup)
  client.send(bytes, ...(methods.length > 0 ? methods : ["GET"]))
  return { client, responses: await client.settled(Math.max(1, methods.length)) }
}

/** Sends a request that must get a 200, and returns the body. */
export async function ok(context: CheckContext, site: Site, bytes: string): Promise<string> {
  const { client, responses } = await exchange(context, site, bytes)
  const [first] = responses
  must(first?.isWhole, `no whole answer but ${JSON.stringify(client.text.slice(0, 80))}`)
  must(first.status === 200, `answered ${first.status} instead of 200`)
  client.socket.destroy()
  return first.body
}

export type Variant = {
  readonly name: string
  /** The bytes to send; `TARGET` is replaced by a unique path. */
  readonly bytes: string
  /** Allows forwarding if the request that reached the backend has a single meaning. */
  readonly orSentOn?: (seen: Seen) => boolean
}

/**
 * Each variant must be refused: with 4xx, 5xx or a closed connection. Neither it nor a request that it hides,
 * `/smuggled`, may reach the backend.
 */
export async function refuses(context: CheckContext, variants: readonly Variant[]): Promise<void> {
  const { site, backend } = await context.plain()
  const wrong = await Promise.all(
    variants.map((variant, at) => asRefused(context, site, backend, variant, `/refused-${at}`)),
  )
  const found = wrong.filter((one) => one !== undefined)
  const smuggled = backend.requests.some((seen) => seen.target.includes("smuggled"))
  if (smuggled) found.push("a request that was hidden behind another one reached the backend")
  must(found.length === 0, found.join("; "))
}

async function asRefused(
  context: CheckContext,
  site: Site,
  backend: Backend,
  { name, bytes, orSentOn }: Variant,
  target: string,
): Promise<string | undefined> {
  const client = await Client.connect(site.address, context.cleanup)
  client.send(bytes.replace("TARGET", target), "GET")
  const mine = () => backend.requests.filter((seen) => seen.target.includes(target))
  await becomes(() => client.text.length > 0 || client.state !== "open", 5_000)
  const isSilent = client.text.length === 0 && client.state === "open"
  const status = /^HTTP\/1\.\d (\d{3})/.exec(client.text)?.[1]
  client.socket.destroy()
  const [seen] = mine().filter((one) => one.isWhole)
  if (seen && !orSentOn) return `${name} reached the backend`
  if (seen) return orSentOn?.(seen) ? undefined : `${name} reached the backend in a form with two meanings`
  if (isSilent) return `${name}: neither refused nor ended within 5 s`
  if (status !== undefined && Number(status) < 400) return `${name} was answered ${status}`
  return undefined
}
