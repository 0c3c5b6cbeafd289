import { type Mutant, mutantsOf } from "./mutant.ts"

export const engineMutants: readonly Mutant[] = [
  ...mutantsOf("src/engine/cluster/lease-manager.ts", {
    "a lease acquired with a lost response has no holder": [
      "      for (const app of apps) this.#fresh.add(app)\n",
      "",
      {
        also: [
          // Which would find it later.
          ["++this.#polls % ownEvery === 0", "++this.#polls < 0"],
        ],
        needs: ['"replicas":2', '"lost-ack":0', '"kind":"pause"'],
        scenario: "leases are acquired with a lost response",
      },
    ],
    "the lease counts from the response": [
      "      this.#requestedAt = requestedAt\n",
      "      this.#requestedAt = clock.mono()\n",
      { needs: ['"slow-ack":0.3'], scenario: "the response about a presence is late" },
    ],
    "a lost lease is not noticed": [
      "    if (this.#presence && (await leases.renew(this.#presence, owner, presenceFor))) {",
      "    if (this.#presence) {\n      await leases.renew(this.#presence, owner, presenceFor)",
      { needs: ['"replicas":2', '"pause"'] },
    ],
    "a new holder does not read what it missed": [
      "    await this.#refresh()\n",
      "",
      { needs: ['"replicas":2', '"drop":0.3', '"kind":"crash"'], scenario: "the new holder missed events" },
    ],
    "a follower acts as well": [
      "if (lease) this.#taken.set(app, lease)",
      'if (key !== "") this.#taken.set(app, lease ?? { key, epoch: 1 })',
    ],
    "what a late copy of its own question took is never found": [
      "++this.#polls % ownEvery === 0",
      "++this.#polls < 0",
      { scenario: "leases are taken by a late copy of a question" },
    ],
  }),
  ...mutantsOf("src/engine/loop.ts", {
    "commands of a term that has ended are still sent": [
      'if (until.aborted) throw new Error("this control plane no longer holds the lease")',
      "",
      {
        also: [
          // Without this edit, the signal would still abort commands in progress.
          ["all, cluster, until)", "all, cluster, new AbortController().signal)"],
        ],
        needs: ['"replicas":2', '"pause"'],
        scenario: "a term ends while its commands are sent",
      },
    ],
    "the age of the lease is not checked": ["if (age > actWithin) throw", "if (age > 1e12) throw"],
    "the kill switch is read once a turn": [
      "    if (this.#parts.killed()) throw new Suspended(killSwitchSet)\n    const age",
      "    const age",
      {
        needs: ['"kill-switch"', '"slow-ack"'],
        scenario: "the kill switch is set while a commit is fetched",
      },
    ],
    "the kill switch is ignored": [
      "    if (this.#parts.killed()) throw new Suspended(killSwitchSet)\n    const age",
      "    const age",
      { also: [["    if (killed()) return false\n", ""]] },
    ],
    "the analysis forgets what it must measure": [
      "if (this.#measures.length > 0 || runningAnalysis(state)) void this.#measure(until)",
      "",
    ],
    "what was observed is not applied": [
      'await this.ledger.apply({ ...fact, at: clock.now(), by: "immunity" })',
      'if (fact.type !== "observed") await this.ledger.apply({ ...fact, at: clock.now(), by: "immunity" })',
    ],
  }),
  ...mutantsOf("src/engine/reconciler/command-channel.ts", {
    "no barrier before the first command": [
      "const response = await this.#timed(signal, (limit) => agent.fence(this.app, this.epoch, limit))",
      'const response = { kind: "done" as const, because: "" }',
    ],
    "every table has the same generation": ["    this.#generation += 1\n", ""],
  }),
  ...mutantsOf("src/engine/reconciler/route-pusher.ts", {
    "an unknown outcome counts as done": [
      "> generation) this.#pushed.delete(server)",
      "> generation) this.#pushed.set(server, { table, at: clock.mono(), generation })",
      { needs: ['"lost-ack"'], scenario: "it is not known what became of a table" },
    ],
    "the table is pushed every turn": ["if (!due && !forgotten) return false", ""],
    "the table is pushed once": ["const due = !last || last.table !== table ||", "const due = !last ||"],
  }),
  ...mutantsOf("src/engine/reconciler/execute-effect.ts", {
    "a test runs without its route": ["if (!listener || !serves) return undefined", ""],
  }),
  ...mutantsOf("src/engine/reconciler/reconciler.ts", {
    "a command is repeated although it took effect": ["if (!isSatisfied) return false", "return false"],
    "a failed start is not tried again": [
      "    const transfer = (",
      "    if (channel.failures.has(subject)) return true\n    const transfer = (",
    ],
  }),
  ...mutantsOf("src/engine/journal/ledger.ts", {
    "an evaluation is stored and not applied": [
      "        this.#state.set(evolve(this.state, event))\n",
      '        if (event.event.type !== "evaluated") this.#state.set(evolve(this.state, event))\n',
    ],
    "believes before storing": [
      "          this.take(outcome.stored)\n",
      "          this.take(outcome.stored.slice(1))\n",
    ],
    "a conflict loses the order": [
      "          await this.catchUp()\n          // The same command",
      '          await this.catchUp()\n          return { kind: "done", events: [], version: this.version }\n          // The same command',
      {
        needs: ['"lost-ack":0.3', '"order":"lock"'],
        scenario: "an operator locks after a response was lost",
      },
    ],
    "commands have no id in the store": [
      "commandId === undefined ? undefined :",
      'commandId !== "" ? undefined :',
    ],
    "notices are not stored with their events": [
      "notificationsFor(this.state, decided.events, this.#callbacks.conditions)",
      "[]",
    ],
    "events are applied twice": [
      "const newEvents = stored.filter(({ version }) => version > this.version)",
      "const newEvents = stored",
    ],
    "the kill switch does not reach decisions": [
      "isKilled ? killSwitchSet : undefined",
      "undefined",
      { needs: ['"kill-switch"'] },
    ],
  }),
  ...mutantsOf("src/engine/deliver-notifications.ts", {
    "a notice is done before it is sent": [
      "      await parts.notifier.send(",
      "      await parts.journal.outboxDone(row.id)\n      await parts.notifier.send(",
      { needs: ['"notifier"'] },
    ],
    "a notice is tried once": ["pace.triesApart[attempts]", "[][attempts]"],
    "a secret gets into the log": [
      "parts.journal.outboxFailed(row.id, errorText(error), retryAt)",
      "parts.journal.outboxFailed(row.id, errorText(error), retryAt)\n      parts.log.warn({}, row.notice.to)",
    ],
  }),
  ...mutantsOf("src/engine/journal/journal-feed.ts", {
    "nobody follows what others store": [
      "if (!signal.aborted) await this.catchUp()",
      "",
      { needs: ['"replicas":2'], scenario: "a presence is found gone by whoever paused" },
    ],
  }),
  ...mutantsOf("src/engine/command-forwarding.ts", {
    "a forwarded command is never executed": [
      "const result = await execute(command)",
      'const result = command.id === "" ? await execute(command) : undefined',
    ],
  }),
  ...mutantsOf("src/engine/rollback-budget.ts", {
    "there is no budget of rollbacks": [
      "if (used < maxRollbacks) return undefined",
      "return undefined",
      { needs: ['"suse"'] },
    ],
    "two regions back together count twice": [
      "const used = new Set(",
      "const used = recent.length + 0 * new Set(",
      { needs: ['"suse"'], scenario: "one application goes back in two regions, two more in one" },
    ],
  }),
  ...mutantsOf("src/engine/analysis/analysis-run.ts", {
    "a measurement is judged without being stored": [
      '      if ((await this.#parts.evidence.addInterval(this.#by, spec.rollout, next)) === "fenced") return "fenced"\n',
      "",
    ],
    "a lost response makes judge and store diverge": [
      "    this.#unstored = [...this.#unstored, interval]",
      "    this.#unstored = [interval]",
      { needs: ['"lost-ack":0.3'], scenario: "the response about a measurement is lost" },
    ],
    "the old pool is measured as the new one": [
      'const baseline = side(spec.control, "control")',
      'const baseline = side(spec.canary, "control")',
      { scenario: "a bad release runs beside a good one" },
    ],
    "a restart begins with no evidence": [
      "    for (const interval of await parts.evidence.intervals(app, spec.rollout, spec.stage))\n      if (interval.from >= (spec.since ?? interval.from)) watch.#observe(interval)\n",
      "",
      { needs: ['"kind":"crash"'] },
    ],
    "what cannot be seen is measured as nothing": [
      '  if ("blind" in after) return { ...interval, blind: after.blind }',
      '  if ("blind" in after) return { ...interval, canary: { kind: "proportion", total: 0, bad: 0 }, control: { kind: "proportion", total: 0, bad: 0 } }',
      { needs: ['"lie":"blind"'] },
    ],
  }),
  ...mutantsOf("src/engine/analysis/deltas.ts", {
    "counters that began anew are subtracted": [
      "if (before.boot !== after.boot) return undefined",
      "",
      {
        needs: ['"router-restart"'],
        equivalent:
          "the interval of a restart is then silent instead of unseen; either matters only three times in a row",
      },
    ],
  }),
]
