import { createHash } from "node:crypto"
import { readFile } from "node:fs/promises"
import { join } from "node:path"
import { writeAtomically } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import { list, object, oneOf, record, string, wholeNumber } from "../../protocol/readers.ts"
import { readAppEntry } from "../../protocol/router.ts"
import { emptyRoutingState, type RoutingState } from "./routing-state.ts"

export type Loaded = {
  readonly routingState: RoutingState
  /** Why the loaded state may not be the last one. */
  readonly degraded: string | undefined
}

/**
 * Stores the router's state: the current one in one file, the previous one in another; both are equal after
 * the first write.
 */
export class StateFile {
  readonly #current: string
  readonly #previous: string
  // A damaged current file must not replace the intact previous one.
  #keepsCurrent = true

  constructor(dir: string) {
    this.#current = join(dir, "state.json")
    this.#previous = join(dir, "state.prev.json")
  }

  /** The last intact state. Empty if no router has run before. */
  async load(): Promise<Loaded> {
    const current = await read(this.#current)
    if (current.kind === "book") return { routingState: current.routingState, degraded: undefined }
    const previous = await read(this.#previous)
    if (current.kind === "absent" && previous.kind === "absent")
      return { routingState: emptyRoutingState, degraded: undefined }
    this.#keepsCurrent = false
    const because = current.kind === "absent" ? "state.json is missing" : `state.json ${current.because}`
    if (previous.kind === "book")
      return {
        routingState: previous.routingState,
        degraded: `${because}; serving from state.prev.json until the control plane sends a routing table`,
      }
    return {
      routingState: emptyRoutingState,
      degraded: `${because} and state.prev.json ${previous.kind === "absent" ? "is missing" : previous.because}; serving nothing until the control plane sends a routing table`,
    }
  }

  /** Resolves once the state would survive a power failure. */
  async save(routingState: RoutingState): Promise<void> {
    await writeAtomically(this.#current, write(routingState), {
      backup: this.#keepsCurrent ? this.#previous : undefined,
    })
    this.#keepsCurrent = true
  }
}

type Read =
  | { readonly kind: "book"; readonly routingState: RoutingState }
  | { readonly kind: "absent" }
  | { readonly kind: "bad"; readonly because: string }

const checksum = (text: string): string => createHash("sha256").update(text).digest("hex")

/** One line with the state, one with its sha256. */
function write(routingState: RoutingState): string {
  const text = JSON.stringify({ version: 1, ...routingState })
  return `${text}\n${checksum(text)}\n`
}

async function read(path: string): Promise<Read> {
  let content: string
  try {
    content = await readFile(path, "utf8")
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return { kind: "absent" }
    return {
      kind: "bad",
      because: `cannot be read (${errorText(error)})`,
    }
  }
  const [text, sum, ...rest] = content.split("\n")
  if (text === undefined || rest.join("") !== "" || checksum(text) !== sum)
    return { kind: "bad", because: "is damaged (checksum mismatch)" }
  try {
    return { kind: "book", routingState: parse(JSON.parse(text)) }
  } catch (error) {
    return {
      kind: "bad",
      because: `has an invalid format (${errorText(error)})`,
    }
  }
}

const readStored = object({
  version: oneOf(1),
  apps: record(readAppEntry),
  ports: record(wholeNumber),
  tombstones: record(list(string)),
})

/** The checksum proves that a router wrote it, but perhaps another version, so routes are validated again. */
function parse(value: unknown): RoutingState {
  const { apps, ports, tombstones } = readStored(value, "")
  return { apps, ports, tombstones }
}
