import { once } from "node:events"
import { request } from "node:https"
import { text } from "node:stream/consumers"
import type { TLSSocket } from "node:tls"
import { expect } from "vitest"
import { sleep, until } from "../../src/testing/wait.ts"
import { step } from "../support/steps.ts"
import type { Network } from "./network.ts"

export const longWait = 20 * 60_000

/** Loads a page or sends `form`, and checks the certificate. */
export async function visit(
  { server }: Network,
  url: string,
  form?: string,
): Promise<{ readonly status: number; readonly body: string }> {
  const { host, pathname: path } = new URL(url)
  const options = { host: server, servername: host, headers: { host }, path, agent: false }
  const sent = request({
    ...options,
    method: form ? "POST" : "GET",
    rejectUnauthorized: false,
    signal: AbortSignal.timeout(30_000),
  })
  const [response] = await once(sent.end(form), "response")
  const { issuer, subjectaltname } = (response.socket as TLSSocket).getPeerCertificate()
  expect([issuer.CN, subjectaltname]).toEqual([expect.stringContaining("Pebble"), `DNS:${host}`])
  return { status: response.statusCode, body: await text(response) }
}

/** An application that takes orders at NAME.example.com, with its owner's clone and its visitors. */
export class Site {
  readonly name: string
  /** Runs commands in the developer's clone. */
  readonly inClone: (commands: string) => string
  readonly #network: Network
  readonly #orders: string

  constructor(name: string, ordersPath: string, inClone: Site["inClone"], network: Network) {
    this.name = name
    this.inClone = inClone
    this.#network = network
    this.#orders = `https://${name}.example.com${ordersPath}`
  }

  order(form: string): Promise<unknown> {
    return visit(this.#network, this.#orders, form)
  }

  /** Its address, a signature made with its secret, and its orders. */
  async state(): Promise<{ readonly rows: readonly unknown[] }> {
    return JSON.parse((await visit(this.#network, `https://${this.name}.example.com/state`)).body)
  }

  /** The state as soon as it responds. */
  awaitState(): ReturnType<Site["state"]> {
    return until(`the site ${this.name}`, () => this.state(), longWait, this.#status)
  }

  readonly #status = (): Promise<string> => this.#network.onServer(`immunity status ${this.name}`)

  async statusHas(wanted: RegExp): Promise<void> {
    const check = () => sleep(3_000).then(async () => wanted.test(await this.#status()))
    await step(`${this.name} has ${wanted.source}`, () => until(wanted.source, check, longWait, this.#status))
  }

  /** The state is `Live` until each usual endpoint has been used again. */
  headIsLive(): Promise<void> {
    const head = this.inClone("git rev-parse --short=7 HEAD")
    return this.statusHas(new RegExp(`(Healthy|Live): ${head} is live in production`))
  }

  /** Three visitors load the orders every second, or send `form`. Returns their statuses, with 0 for a failed connection. */
  async withVisitors(action: () => Promise<unknown>, form?: string): Promise<ReadonlySet<number>> {
    const visits: Promise<number>[] = []
    const load = (): Promise<number> =>
      visit(this.#network, this.#orders, form).then(
        ({ status }) => status,
        () => 0,
      )
    const timer = setInterval(() => visits.push(load()), 333)
    await action().finally(() => clearInterval(timer))
    return new Set(await Promise.all(visits))
  }
}
