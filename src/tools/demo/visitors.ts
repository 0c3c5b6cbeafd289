import { setTimeout as sleep } from "node:timers/promises"
import { runInNewContext } from "node:vm"
import type { Outgoing, Traffic } from "./traffic.ts"

/** The chance that a visitor takes the next step, and the mean time before it. */
const persistence = 0.8
const thinkMs = 150

/** Shoppers who keep their cookies, press the button of each page that they receive, and follow its link. */
export class Visitors {
  /** When a click handler threw, in ms since 1970. */
  readonly deadClicks: number[] = []
  readonly #traffic: Pick<Traffic, "send">
  readonly #open = new Set<Promise<void>>()
  #timer: NodeJS.Timeout | undefined

  constructor(traffic: Pick<Traffic, "send">) {
    this.#traffic = traffic
  }

  start(address: string, perSecond: number): void {
    this.#timer = setInterval(() => {
      const visit = this.#visit(address).finally(() => this.#open.delete(visit))
      this.#open.add(visit)
    }, 1_000 / perSecond)
  }

  /** Begins no new visits and waits for open ones. */
  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.all(this.#open)
  }

  async #visit(address: string): Promise<void> {
    const cookies = new Map<string, string>()
    let referer: string | undefined
    const send = async (outgoing: Outgoing): Promise<string | undefined> => {
      const response = await this.#traffic.send(address, {
        ...outgoing,
        headers: {
          ...outgoing.headers,
          ...(referer && { referer }),
          ...(cookies.size > 0 && { cookie: [...cookies.values()].join("; ") }),
        },
      })
      for (const [pair = ""] of (response?.cookies ?? []).map((line) => line.split(";")))
        cookies.set(pair.slice(0, pair.indexOf("=")), pair)
      return response?.body
    }
    for (let path: string | undefined = "/shop"; path !== undefined; ) {
      const page: string | undefined = await send({ method: "GET", path, headers: navigation })
      if (page === undefined) return
      referer = `http://${address}${path}`
      if (page.includes("<button")) {
        if (!(await goesOn())) return
        await click(page, send).catch(() => this.deadClicks.push(Date.now()))
      }
      path = (await goesOn()) ? /<a href="(\/[^"]*)"/.exec(page)?.[1] : undefined
    }
  }
}

const navigation = { accept: "text/html", "sec-fetch-dest": "document" }

async function goesOn(): Promise<boolean> {
  await sleep(2 * thinkMs * Math.random())
  return Math.random() < persistence
}

/** Runs the script of one of Papi's pages with as much of a browser as it uses. Rejects if its handler throws. */
async function click(page: string, send: (outgoing: Outgoing) => Promise<unknown>): Promise<void> {
  const button: { onclick?: () => unknown } = {}
  runInNewContext(/<script>(.*)<\/script>/s.exec(page)?.[1] ?? "", {
    document: { querySelector: () => button },
    fetch: (path: string, options: Omit<Outgoing, "path">) => send({ ...options, path }),
  })
  await button.onclick?.()
}
