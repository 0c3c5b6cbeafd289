import { ChecksummedFile } from "../../lib/checksummed-file.ts"
import { list, object, oneOf, record, string, wholeNumber } from "../../protocol/readers.ts"
import { readAppEntry } from "../../protocol/router.ts"
import { emptyRoutingState, type RoutingState } from "./routing-state.ts"

export type Loaded = {
  readonly routingState: RoutingState
  /** Why the loaded state may not be the last one. */
  readonly degraded: string | undefined
}

/** Stores the router's state. */
export class StateFile {
  readonly #file: ChecksummedFile<RoutingState>

  constructor(dir: string) {
    this.#file = new ChecksummedFile(dir, { name: "state", checksum: "last", read: parse })
  }

  /** The last intact state. Empty if no router has run before. */
  async load(): Promise<Loaded> {
    const { value = emptyRoutingState, problem } = this.#file.load()
    return {
      routingState: value,
      degraded: problem && `${problem} until the control plane sends a routing table`,
    }
  }

  save(routingState: RoutingState): Promise<void> {
    return this.#file.save({ version: 1, ...routingState })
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
