/** Sends requests at a steady rate, without retries. Anything but a complete 2xx response is a failure. */
export class Traffic {
  requests = 0
  readonly failures: string[] = []
  /** The names of the notes whose creation was acknowledged. */
  readonly writes: string[] = []
  readonly #pending = new Set<Promise<unknown>>()
  readonly #timer: NodeJS.Timeout

  /** With `hasWrites`, each round through `paths` also creates a note. */
  constructor(
    url: string,
    paths: readonly string[],
    hasWrites: boolean = false,
    requestsPerSecond: number = 20,
  ) {
    this.#timer = setInterval(() => {
      const path = paths[this.requests++ % (paths.length + Number(hasWrites))]
      const note = path === undefined ? `note-${this.requests}` : undefined
      const sent: Promise<unknown> = this.#send(`${url}${path ?? "/notes"}`, note).then(() =>
        this.#pending.delete(sent),
      )
      this.#pending.add(sent)
    }, 1_000 / requestsPerSecond)
  }

  /** Waits for the requests that are in flight now. */
  async settle(): Promise<void> {
    await Promise.all(this.#pending)
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.settle()
  }

  async #send(url: string, note: string | undefined): Promise<void> {
    const method = note === undefined ? "GET" : "POST"
    try {
      const response = await fetch(url, { method, body: note ?? null, signal: AbortSignal.timeout(30_000) })
      if (response.ok && note !== undefined) this.writes.push(note)
      const body = await response.text()
      if (!response.ok) throw new Error(`${response.status} ${JSON.stringify(body.slice(0, 120))}`)
    } catch (error) {
      this.failures.push(`${new Date().toISOString()} ${method} ${url}: ${(error as Error).cause ?? error}`)
    }
  }
}

/** Throws unless the response is a 2xx. */
export async function request(
  url: string,
  init: RequestInit = {},
): Promise<{ readonly text: string; readonly headers: Headers }> {
  const response = await fetch(url, { signal: AbortSignal.timeout(30_000), ...init })
  const text = await response.text()
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${text.slice(0, 200)}`)
  return { text, headers: response.headers }
}
