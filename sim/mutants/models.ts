import { type Mutant, mutantsOf } from "./mutant.ts"

export const modelMutants: readonly Mutant[] = [
  ...mutantsOf("sim/store.ts", {
    "the store does not compare versions": [
      'if (known.length !== expected) return { kind: "conflict" }',
      "",
      { needs: ['"lost-ack"'] },
    ],
    "the store is not fenced": [
      'if (!lease || lease.owner === undefined || lease.epoch !== epoch) return { kind: "fenced" }',
      "",
    ],
    "evidence is not fenced": [
      '    this.#writable()\n    if (!this.#holds(by)) return "fenced"\n    const key',
      "    this.#writable()\n    const key",
      {
        needs: ['"replicas":2', '"pause"'],
        scenario: "evidence arrives when its writer has lost the application",
      },
    ],
    "the store forgets the ids of commands": [
      "if (command) this.commands.set(command.id, command.result)",
      "",
      { needs: ['"lost-ack"', '"operator"'] },
    ],
    "the store loses an event": [
      "      this.#all.push(event)\n      stored.push(event)",
      "      this.#all.push(event)\n      stored.push(event)\n      if (version % 17 === 0) known.pop()",
    ],
    "the store changes an event": [
      "    this.streams.set(stream, known)\n",
      '    this.streams.set(stream, known)\n    if (known.length === 9 && known[3]) known[3] = { ...known[3], by: "nobody" }\n',
    ],
    "a lease is given while it is held": [
      "row.owner !== owner && row.expiresAt > this.#now()) return undefined",
      "row.owner !== owner && row.expiresAt < 0) return undefined",
    ],
    "the epoch of a presence does not rise": [
      "const epoch = (row?.epoch ?? 0) + 1",
      "const epoch = row?.epoch ?? 1",
      {
        equivalent:
          "nobody takes the presence of another, and the turn to tell notices is never renewed: its owner is compared",
      },
    ],
    "an epoch does not rise": ["const epoch = 1 + (row?.epoch ?? 0)", "const epoch = row?.epoch ?? 1"],
    "the lease of another is renewed": [
      "if (row?.epoch !== lease.epoch || row.owner !== owner) return false",
      "if (!row) return false",
      { needs: ['"replicas":2', '"pause"'], scenario: "a presence is found gone by whoever paused" },
    ],
  }),
  ...mutantsOf("sim/server.ts", {
    "the agent does not fence": [
      "return epoch < known ?",
      "return epoch < 0 ?",
      { needs: ['"replicas":2', '"pause"'] },
    ],
    "the router does not check generations": [
      "(epoch === known.epoch && generation < known.generation)",
      "(epoch === known.epoch && generation < 0)",
      { needs: ['"delay"', '"duplicate"'], scenario: "a table comes again when a newer one is in force" },
    ],
    "the router releases what has weight": [
      'if (weight > 0) return { kind: "busy", weight, inFlight: 1 }',
      "",
      { scenario: "an instance is replaced while no table reaches the router" },
    ],
    "the router releases what has requests in flight": [
      "if (instance && instance.busyUntil > this.#now()) {",
      "if (instance && instance.busyUntil < 0) {",
    ],
    "the router takes back what it released": [
      "      .find(({ id }) => this.released.has(id))",
      '      .find(({ id }) => id === "")',
      { scenario: "a late copy of a table names what was released meanwhile" },
    ],
    "the agent starts an id again": [
      "if (this.released.has(spec.id)) return refused",
      'if (spec.id === "") return refused',
      { scenario: "an instance is released before its start arrives" },
    ],
  }),
]
