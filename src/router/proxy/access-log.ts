import { readdir } from "node:fs/promises"
import { join } from "node:path"
import type { GrpcStatus } from "../../core/model/grpc-status.ts"
import { errorText } from "../../lib/error-text.ts"
import { appendLines, removeLinesBefore } from "../../lib/segmented-log.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { Template } from "../endpoints/path-templates.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import type { Log } from "../log.ts"
import type { Member, Route } from "./route.ts"

export interface AccessEntry {
  readonly route: Route
  readonly request: RequestHead
  readonly origin: Origin
  readonly startedAt: number
  /** The instance of the last attempt. */
  readonly member: Member | undefined
  readonly template: Template | undefined
  readonly status: number
  readonly grpc: GrpcStatus | undefined
  readonly error: string | undefined
  readonly bytes: number
}

/** One application's unwritten lines. Text is encoded in small pieces, before the garbage collector moves it. */
type Batch = { text: string; readonly pieces: Buffer[]; lines: number }

const pieceBytes = 16 * 1024
/** A batch must fit into one write, which is what keeps the lines of several workers apart. */
const piecesPerBatch = 14
/** Lines that may wait for the disk; further ones are dropped. */
const maxQueued = 50_000
const hour = 3_600_000
const retention = 7 * 24 * hour

/** Writes one JSON line per request to a folder per application, without ever making a request wait. */
export class AccessLog {
  readonly #dir: string
  readonly #maxBytes: number
  readonly #log: Log
  readonly #batches = new Map<string, Batch>()
  readonly #labels = new WeakMap<Member | Route, string>()
  readonly #writes = new SerialQueue()
  #queued = 0
  #dropped = 0
  #problem: string | undefined
  #warnedAt = Number.NEGATIVE_INFINITY
  #sweptAt = 0
  #stamp = ""
  #stampedAt = Number.NEGATIVE_INFINITY

  constructor(dir: string, maxBytes: number, log: Log) {
    this.#dir = dir
    this.#maxBytes = maxBytes
    this.#log = log
  }

  add(entry: AccessEntry, now: number): void {
    if (this.#queued >= maxQueued) {
      this.#dropped += 1
      return
    }
    const { app } = entry.route
    let batch = this.#batches.get(app)
    if (!batch) {
      batch = { text: "", pieces: [], lines: 0 }
      this.#batches.set(app, batch)
    }
    this.#queued += 1
    batch.lines += 1
    batch.text += this.#line(entry, now)
    if (batch.text.length < pieceBytes) return
    batch.pieces.push(Buffer.from(batch.text, "latin1"))
    batch.text = ""
    if (batch.pieces.length >= piecesPerBatch) this.#write(app, batch)
  }

  /** The path appears only as its template, because paths and queries can contain secrets. */
  #line(entry: AccessEntry, now: number): string {
    const { route, request, origin, grpc, error } = entry
    if (now - this.#stampedAt >= 1) {
      this.#stamp = `{"at":"${new Date().toISOString()}",`
      this.#stampedAt = now
    }
    const template = entry.template ?? route.counters.endpoints.templateOf(request.target)
    const id = headerValue(request.headers, "x-request-id")
      ?.slice(0, 128)
      .replace(/[^ -~]|["\\]/g, "_")
    const tenths = Math.round((now - entry.startedAt) * 10)
    const details = (grpc ? `","grpcStatus":"${grpc.name}` : "") + (error ? `","error":"${error}` : "")
    return `${this.#stamp}${this.#labelsOf(entry)}${request.method} ${template?.name ?? "*"}","status":${entry.status},"durationMs":${Math.floor(tenths / 10)}.${tenths % 10},"bytes":${entry.bytes},"client":"${origin.forwarded?.client ?? origin.address ?? ""}","requestId":"${id ?? origin.requestId}${details}"}\n`
  }

  #labelsOf({ route, member }: AccessEntry): string {
    let labels = this.#labels.get(member ?? route)
    if (labels === undefined) {
      const fields = {
        route: route.name,
        release: member?.release,
        instance: member?.instance.id,
        endpoint: "",
      }
      labels = JSON.stringify(fields).slice(1, -2)
      this.#labels.set(member ?? route, labels)
    }
    return labels
  }

  /** Resolves when all lines so far are written or dropped. */
  flush(): Promise<void> {
    for (const [app, batch] of this.#batches) this.#write(app, batch)
    return this.#writes.idle()
  }

  tick(now: number): void {
    void this.flush()
    if (this.#dropped > 0 && now - this.#warnedAt > 60_000) {
      const because = this.#problem ?? "the disk is too slow"
      this.#log("warn", "access log lines were dropped", { lines: this.#dropped, because })
      this.#warnedAt = now
      this.#dropped = 0
      this.#problem = undefined
    }
    if (now - this.#sweptAt < hour) return
    this.#sweptAt = now
    this.#writes.run(() => this.#sweep()).catch(() => undefined)
  }

  /** One write at a time, so that a stalled disk occupies only one thread. */
  #write(app: string, { text, pieces, lines }: Batch): void {
    this.#batches.delete(app)
    const bytes = Buffer.concat([...pieces, Buffer.from(text, "latin1")])
    void this.#writes.run(async () => {
      await appendLines(join(this.#dir, app.replace(/[^\w-]/g, "_")), bytes, this.#maxBytes).catch(
        (error: unknown) => {
          this.#dropped += lines
          this.#problem = errorText(error)
        },
      )
      this.#queued -= lines
    })
  }

  async #sweep(): Promise<void> {
    for (const app of await readdir(this.#dir))
      await removeLinesBefore(join(this.#dir, app), Date.now() - retention)
  }
}
