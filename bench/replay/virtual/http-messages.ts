export type Headers = Record<string, string | string[] | undefined>

/** `startLine`: the words of the request line or the status line. */
export type Message = {
  readonly startLine: readonly string[]
  readonly headers: Headers
  readonly body: Buffer
}

type Head = Omit<Message, "body">

export function writeHead(startLine: string, headers: Readonly<Record<string, unknown>>): string {
  let text = `${startLine}\r\n`
  for (const name in headers) {
    const value = headers[name]
    if (Array.isArray(value)) for (const line of value) text += `${name}: ${line}\r\n`
    else text += `${name}: ${value}\r\n`
  }
  return `${text}\r\n`
}

/** Returns the listener for the data of a connection. It expects valid HTTP/1.1 without trailers. */
export function messageReader(onMessage: (message: Message) => void): (data: Buffer) => void {
  let unread: Buffer = Buffer.alloc(0)
  let head: Head | undefined
  let chunks: Buffer[] = []
  const take = (size: number, skipped = 0): Buffer => {
    const taken = unread.subarray(0, size)
    unread = unread.subarray(size + skipped)
    return taken
  }
  /** Returns whether the body is complete. */
  const readBody = ({ headers }: Head): boolean => {
    if (headers["transfer-encoding"] === undefined) {
      const size = Number(headers["content-length"] ?? 0)
      return unread.length >= size && chunks.push(take(size)) > 0
    }
    for (;;) {
      const start = unread.indexOf(10) + 1
      const size = Number.parseInt(unread.toString("latin1", 0, start), 16)
      if (start === 0 || unread.length < start + size + 2) return false
      if (size > 0) chunks.push(unread.subarray(start, start + size))
      unread = unread.subarray(start + size + 2)
      if (size === 0) return true
    }
  }
  return (data) => {
    unread = unread.length === 0 ? data : Buffer.concat([unread, data])
    while (unread.length > 0) {
      if (!head) {
        const end = unread.indexOf("\r\n\r\n", 0, "latin1")
        if (end < 0) return
        head = readHead(take(end, 4).toString("latin1"))
      }
      if (!readBody(head)) return
      const body = (chunks.length === 1 && chunks[0]) || Buffer.concat(chunks)
      const message = { startLine: head.startLine, headers: head.headers, body }
      head = undefined
      chunks = []
      onMessage(message)
    }
  }
}

const maxKnownLines = 2_000
/** Most lines repeat, and a name that was a key before is much cheaper to use as one. */
const knownLines = new Map<string, readonly [name: string, value: string]>()

function readHead(text: string): Head {
  const lines = text.split("\r\n")
  const startLine = lines.shift()?.split(" ") ?? []
  const headers: Headers = {}
  for (const line of lines) {
    const [name, value] = knownLines.get(line) ?? readLine(line)
    headers[name] = name === "set-cookie" ? [...(headers[name] ?? []), value] : value
  }
  return { startLine, headers }
}

function readLine(line: string): readonly [name: string, value: string] {
  const colon = line.indexOf(":")
  const header = [line.slice(0, colon).toLowerCase(), line.slice(colon + 2)] as const
  if (knownLines.size >= maxKnownLines) knownLines.clear()
  knownLines.set(line, header)
  return header
}
