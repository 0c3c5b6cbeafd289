import { between, chance } from "../../incidents/chance.ts"
import type { Handler } from "../virtual/http-server.ts"
import type { Program, VirtualProcess } from "../virtual/process.ts"

export type Job = { readonly type: string; readonly attempt: number }
export type Work =
  | { readonly kind: "page"; readonly record: number }
  | { readonly kind: "save" }
  | ({ readonly kind: "job" } & Job)

/** The process that does some work. */
export type Runner = { readonly isNew: boolean; readonly startedAt: number; readonly process: VirtualProcess }

/** Returns the error with which this work fails. `crash` ends the process instead. */
export type Trouble = (work: Work, runner: Runner) => string | undefined

export const crash = "crash"

const maxRetries = 5

const files = {
  "server.js":
    'import { createServer } from "node:http"\nimport { handle } from "./shop.js"\ncreateServer(handle).listen(Number(process.env.PORT))',
  "worker.js": 'import { work } from "./shop.js"\nwork()',
}

/** A small application with pages, a form and a queue. All of its processes and releases share this object. */
export class Shop {
  trouble: Trouble = () => undefined
  /** The type of job that the new release queues for some saves, and that only its worker knows. */
  newJobType: string | undefined
  /** Whether the new release has the page of reports, and whether its menu links to it. */
  reports = { exists: true, isLinked: true }
  /** The time in which a worker starts, if that is slow. */
  workerStartMs: number | undefined
  failedJobs = 0
  discardedJobs = 0
  /** The requests that the router has repeated. */
  repeats = 0
  readonly #queue: Job[] = []

  programOf(isNew: boolean, command: string): Program {
    const isWorker = command.includes("worker")
    const startMs = isWorker ? this.workerStartMs : undefined
    return {
      files,
      entry: isWorker ? "worker.js" : "server.js",
      startMs,
      imports: (process) => {
        const runner = { isNew, startedAt: Date.now(), process }
        const work = (): void =>
          startMs ? process.after(startMs, () => this.#work(runner)) : this.#work(runner)
        return { "./shop.js": { handle: this.#handler(runner), work } }
      },
    }
  }

  enqueue(type: string): void {
    this.#queue.push({ type, attempt: 0 })
  }

  #handler(runner: Runner): Handler {
    return ({ method, url = "", headers }, response) => {
      const record = /^\/orders\/(\d+)$/.exec(url)?.[1]
      const isSave = method === "POST" && url === "/orders"
      const { exists, isLinked } = runner.isNew ? this.reports : { exists: true, isLinked: true }
      if (!isSave && !record && url !== "/" && !(url === "/reports" && exists))
        return void response.writeHead(404, html).end("<h1>Not found</h1>")
      if (headers["x-mirror"]) this.repeats += 1
      const work: Work = isSave ? { kind: "save" } : { kind: "page", record: Number(record ?? 1) }
      const isMalformed = headers["x-scanner"] !== undefined
      if (isMalformed) runner.process.log += "SyntaxError: Unexpected token in the request\n"
      if (isMalformed || (url !== "/" && this.#fails(work, runner)))
        return void response.writeHead(500, html).end("<h1>Sorry</h1>")
      if (isSave && runner.isNew && this.newJobType) this.enqueue(this.newJobType)
      if (isSave) response.writeHead(303, { location: "/", "set-cookie": "session=1; HttpOnly" }).end("")
      else
        response
          .writeHead(200, html)
          .end(`<html><body><h1>Orders</h1>${isLinked ? reportsLink : ""}</body></html>`)
    }
  }

  #work(runner: Runner): void {
    runner.process.after(between(500, 1_500), () => {
      this.#work(runner)
      const job = this.#queue.shift()
      if (!job) return
      if (job.type === this.newJobType && !runner.isNew) this.discardedJobs += 1
      else if (this.#fails({ kind: "job", ...job }, runner)) this.#retry(job)
    })
  }

  /** Only one type of job is retried, so that each failure of the others is a lost job. */
  #retry({ type, attempt }: Job): void {
    this.failedJobs += 1
    if (type !== retriedJob || attempt >= maxRetries) return
    const delay = chance(0.5) ? 15_000 + 1_000 * attempt ** 4 : 5_000 * 2 ** attempt
    setTimeout(() => this.#queue.push({ type, attempt: attempt + 1 }), delay)
  }

  #fails(work: Work, runner: Runner): boolean {
    const error = this.trouble(work, runner)
    if (error === crash) runner.process.after(1, () => runner.process.exit(1))
    else if (error !== undefined) runner.process.log += `${error}\n    at handle (/app/shop.js:12:7)\n`
    return error !== undefined
  }
}

export const retriedJob = "export"

export const reportsLink = '<a href="/reports">Reports</a>'

const html = { "content-type": "text/html" }
