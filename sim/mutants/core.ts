import { type Mutant, mutantsOf } from "./mutant.ts"

export const coreMutants: readonly Mutant[] = [
  ...mutantsOf("src/core/operations/rollout-commands.ts", {
    "what is paused cannot be resumed": [
      "    if (!draft.state.paused && !draft.state.ahead) {",
      "    if (!draft.state.ahead) {",
    ],
    "who wrote it may approve it": [
      "if (phase.gate.notAuthor && release",
      "if (phase.gate.notAuthor && !release && release",
      { needs: ['"approve-as-author"', '"gate":true'], scenario: "its author approves a release" },
    ],
    "any artifact is approved": [
      "if (bound.digest && bound.digest !== release?.digest)",
      'if (bound.digest === "")',
      { needs: ['"approve-stale"', '"gate":true'], scenario: "another artifact is approved" },
    ],
    "any evidence is approved at the gate": [
      "if (bound.evidence && bound.evidence !== phase.gate.evidence)",
      'if (bound.evidence === "")',
      { needs: ['"approve-old-evidence"', '"gate":true'], scenario: "older evidence is approved at a gate" },
    ],
    "any evidence is approved in a hold": [
      "if (bound.evidence && bound.evidence !== evidence && !isConfirmed)",
      'if (bound.evidence === "")',
      { needs: ['"approve-old-evidence"'], scenario: "older evidence is approved in a hold" },
    ],
    "a repeated approval counts again": [
      "if (rollout.approval) return refuse",
      "if (rollout.approval && !by) return refuse",
      { needs: ['"gate":true'] },
    ],
  }),
  ...mutantsOf("src/core/operations/restore-destination.ts", {
    "a rollback keeps values that wait at a gate": [
      "withServingValues(draft, region, stored, selected, kept)",
      'kept === "all" ? selected : stored',
      {
        needs: ['"rollback-keep-config"'],
        scenario: "a rollback keeps the configuration while a value is pending",
      },
    ],
    "a rollback restores what a gate rejected": [
      "if (!needsApproval(app, policies, region.name)) return target",
      "if (policies) return target",
      { needs: ['"secondGate":true'], scenario: "a rollback names a release that the second gate rejected" },
    ],
  }),
  ...mutantsOf("src/core/rollout/rollback.ts", {
    "a baking release keeps its traffic while the rollback budget is spent": [
      '    weight: "zero",\n',
      '    weight: ("during" in rollout.phase ? rollout.phase.during : rollout.phase).name === "baking" ? "frozen" : "zero",\n',
      { needs: ['"suse"'], scenario: "five applications fail during their bake" },
    ],
    "other regions stay on a bad release while the rollback budget is spent": [
      "spent && canWait)",
      "spent)",
      { needs: ['"suse"', '"secondRegion":true', '"bad-later"'] },
    ],
    "a rollback does not lock": [
      'lockIfMigrated(draft, rollout, why)\n  lock(draft, rollout, "rollback", why)\n',
      "lockIfMigrated(draft, rollout, why)\n",
    ],
    "a rollback does not quarantine": [
      '    { type: "quarantined", release: rollout.release, rollout: rollout.number, because: why.because },',
      '    { type: "quarantined", release: "nothing", rollout: rollout.number, because: why.because },',
    ],
    "goes back to what is quarantined": [
      "if (block && receivedTraffic(app, block)) return undefined",
      "if (block && false) return undefined",
      { scenario: "a rollout is rolled back after its predecessor has failed in the next region" },
    ],
    "goes back to a pool that is gone": [
      "return isPresent(region, from) ? from : undefined",
      "return from",
      { equivalent: "the pool that a rollout came from is stable or kept for as long as it may go back" },
    ],
    "a rollback is rolled back": [
      '  if (phase.name === "aborting" || phase.name === "rolling-back") return\n  if (rollout.purpose === "bisect")',
      '  if (rollout.purpose === "bisect")',
      { equivalent: "whoever calls it has looked at the phase" },
    ],
  }),
  ...mutantsOf("src/core/rollout/hold.ts", {
    "what cannot be undone is taken back": [
      "isIrreversible(draft.state, rollout) ||",
      "false ||",
      { needs: ['"nature":"errors","irreversible":true'] },
    ],
    "a halt keeps the traffic": [
      'proposal: undefined, weight: "zero" }',
      'proposal: undefined, weight: "frozen" }',
      { needs: ['"halt"'], scenario: "a person halts a step" },
    ],
  }),
  ...mutantsOf("src/core/instances/traffic.ts", {
    "a hold at zero keeps its share": [
      'if (phase.name === "holding" && phase.hold.weight === "zero") return 0',
      "",
      {
        also: [[' ||\n  (phase.name === "holding" && phase.hold.weight === "zero")', ""]],
        needs: ['"halt"'],
        scenario: "a person halts a step",
      },
    ],
    "traffic goes to what is not healthy": [
      "      instance.state === state &&\n",
      "",
      { needs: ["instance-flap"] },
    ],
    "the last of the old pool loses its users when its probe fails": [
      'inRoute(app, region, pool, "unready")',
      "[]",
      { needs: ["instance-flap"], scenario: "all that serve fail their probes" },
    ],
    "what ended keeps its users": [
      'inRoute(app, region, pool, "unready")',
      'inRoute(app, region, pool, "ended")',
      { needs: ["instance-flap"], scenario: "all that serve fail their probes" },
    ],
    "users go back to a pool with nobody in it": [
      "takers === 0 ? 100 : Math.min",
      "Math.min",
      {
        needs: ["instance-crash", '"errors"'],
        scenario: "all of the old pool end while a release goes back",
      },
    ],
    "traffic goes to what is on its way out": ["      !instance.retired &&\n", ""],
    "few instances carry the weight of all": [
      "Math.min(desiredWeight(rollout), fresh / size)",
      "desiredWeight(rollout)",
      { needs: ["instance-crash", '"size":3'], scenario: "one of three ends while it is tested" },
    ],
    "weights do not add up": [
      "Math.round(share * 10_000) / 100\n  return { [stable]: 100 - percent, [active]: percent }",
      "Math.round(share * 10_000) / 100\n  return { [stable]: 100, [active]: percent }",
    ],
    "gives everything to an old pool of one": [
      "if (old * 2 >= size || fresh === 0 || had === 0)",
      "if (old >= 0)",
      {
        needs: ["instance-crash", '"size":3', '"errors"'],
        scenario: "two of three old ones end while a release goes back",
      },
    ],
  }),
  ...mutantsOf("src/core/rollout/advance.ts", {
    "a skipped mirroring is recorded again and again while locked": [
      '    if (blockerOf(draft, "advance", rollout)) return\n    draft.conclude(\n      { type: "mirroring-skipped"',
      '    draft.conclude(\n      { type: "mirroring-skipped"',
      {
        needs: ['"mirror":true', '"order":"lock"'],
        scenario: "a lock comes while there is nothing to mirror",
      },
    ],
    "a lock does not stop a raise": [
      'if (!step || (blockerOf(draft, "advance", rollout) && !hasCutOver(draft.state, rollout))) return',
      "if (!step) return",
    ],
    "tests are not waited for": [
      "phase.tests.some((test) => test.passed === undefined) || isRehearsing",
      "isRehearsing",
      { needs: ['"mirror":false'] },
    ],
    "a failed test is no obstacle": [
      "test.passed === false",
      "test.passed === null",
      { needs: ['"failing-test"'] },
    ],
    "the share is not waited for": [
      "if (enough && target > 0 && there && draft.sawRouter) {",
      "if (enough || there) {",
      { scenario: "a person halts a step" },
    ],
    "nothing is judged before the next step": [
      "const judged = step.analysis &&",
      "const judged = !step.analysis &&",
    ],
    "a bake is over at once": [
      "if (phase.window.needed === 0) succeed",
      "if (phase.window.needed >= 0) succeed",
    ],
    "a success is not observed": [
      "  if (Math.min(observed, targets) < all - 0.01 || !region || !agreed(region)) return\n",
      "",
      { scenario: "the probes fail when a bake ends" },
    ],
    "a deadline never comes": [
      "  if (draft.at >= phase.deadline) {",
      "  if (draft.at >= phase.deadline + 1e12) {",
      { needs: ['"never-healthy"'] },
    ],
    "back is believed before it is seen": [
      "if ((region.weights[rollout.number] ?? 0) === 0) {",
      "if (draft.at >= 0) {",
    ],
    "a canary without data serves for ever": [
      'weight: rollout.from === undefined ? "frozen" : "zero",',
      'weight: "frozen",',
      { needs: ['"lie":"blind"'], scenario: "the router cannot be read for long" },
    ],
  }),
  ...mutantsOf("src/core/settle.ts", {
    "a gate opens by itself": [
      "  if (gate && !rollout.approval) {",
      "  if (gate && !rollout.approval && draft.at >= gate.expiresAt) {",
    ],
    "a lock does not stop a start": [
      'blockerOf(draft, "start", rollout)',
      "draft.limits.killed || draft.limits.nothingNew",
    ],
    "what was quarantined meanwhile starts all the same": [
      'if (release && rollout.purpose !== "restore" && blockOf(draft.state, release)) {',
      "if (release && false) {",
      {
        needs: ['"secondRegion":true', '"errors"'],
        scenario: "a success is taken back while the next region waits",
      },
    ],
  }),
  ...mutantsOf("src/core/conditions/blockers.ts", {
    "a lock stops nothing": ["return lock && {", "return lock && !lock && {", { needs: ['"order":"lock"'] }],
    "a pause stops nothing": ["=> paused && {", "=> paused && !paused && {", { needs: ['"order":"pause"'] }],
    "a freeze stops nothing": ["if (until !== undefined)", "if (until === 0)"],
  }),
  ...mutantsOf("src/core/analysis/check.ts", {
    "the window is always full": ["fact.observed >= requiredTime(", "fact.observed >= 0 * requiredTime("],
  }),
  ...mutantsOf("src/core/decision/default-table.ts", {
    "missing data passes": [
      'then: "hold", because: "a metric has no data"',
      'then: "advance", because: "a metric has no data"',
      { scenario: "the router cannot be read when a step begins" },
    ],
    "missing data fails": [
      'then: "hold", because: "a metric has no data"',
      'then: "rollback", because: "a metric has no data"',
      { scenario: "the router cannot be read when a step begins" },
    ],
  }),
  ...mutantsOf("src/core/judge/target-evidence.ts", {
    "an unhealthy baseline is the release's fault": [
      '  const baselineMeetsTarget =\n    baseline === "none" ||',
      '  const baselineMeetsTarget =\n    true || baseline === "none" ||',
      { scenario: "the baseline recovers from a mild shared outage before the canary" },
    ],
  }),
  ...mutantsOf("src/core/decision/decide-action.ts", {
    "worse is only unsure": [
      "({ name: metric, kind, critical })",
      '({ name: metric, kind: kind === "worse" ? "unsure" : kind, critical })',
      { needs: ['"errors"', '"bursts":[]'] },
    ],
  }),
  ...mutantsOf("src/core/operations/promotion.ts", {
    "the oldest commit wins": [
      "const newest = checked.findLast(canBeBuilt)",
      "const newest = checked.find(canBeBuilt)",
      { needs: ['"replicas":1'], scenario: "three commits come at once" },
    ],
    "a region may have two rollouts": [
      'if (active.phase.name !== "queued") {',
      "if (false) {",
      { needs: ['"secondRegion":true'], scenario: "a newer release comes while one is under way" },
    ],
    "a region does not wait for the one below": [
      "const release = below ? servedIn(app, below) : newestRelease(",
      "const release = newestRelease(",
    ],
    "what failed is tried for ever": [
      "return triedAfter(app, region, release, 0) ? undefined : release",
      "return release",
      { scenario: "an operator rejects a rollout at the gate" },
    ],
    "what failed is tried for ever, quarantine or not": [
      "return triedAfter(app, region, release, 0) ? undefined : release",
      "return release",
      {
        also: [
          ["if (!release || !isSound(app, release)) return undefined", "if (!release) return undefined"],
        ],
      },
    ],
  }),
  ...mutantsOf("src/core/wanted.ts", {
    "a build is requested and forgotten": [
      'if (commit.state.name !== "building") return []',
      'if (commit.state.name !== "waiting") return []',
    ],
    "an instance is ended under its users": [
      "if (instance.retired && !instance.released)",
      "if (instance.retired && instance.released)",
    ],
    "nothing is ever ended": [
      '  return [{ kind: "stop-instance", server, instance: id, grace: graceOf(app, place, instance, rollout) }]',
      "  return []",
    ],
    "what is ended is called by its pool": [
      '[{ kind: "release-instance", server, instance: id,',
      '[{ kind: "release-instance", server, instance: app.app + instance.pool,',
    ],
  }),
  ...mutantsOf("src/core/wanted/routes.ts", {
    "mirrored requests go to the public route": [
      "to: previewName(app.app, rollout.region),",
      "to: routeName(app.app, rollout.region),",
      { scenario: "a copy of the reads goes to the new release" },
    ],
    "the outside reaches what is only tested": ['listen: "127.0.0.1:0",', 'listen: "0.0.0.0:0",'],
  }),
  ...mutantsOf("src/core/facts.ts", {
    "a crash is not noticed": [
      'if (instance.state === "ended" || instance.retired) return',
      "if (instance) return",
      { needs: ["instance-crash"] },
    ],
    "a vanished instance is not missed": [
      "  if (instance.address === undefined && !instance.group) return\n",
      "  if (instance) return\n",
      { needs: ["instance-vanish"] },
    ],
    "a modified instance stays": [
      "if (found.differences.length > 0 && !instance.condemned",
      "if (found.differences.length > 9 && !instance.condemned",
    ],
    "a failing probe is not noticed": [
      'found.unresponsive) && instance.state === "ready") {',
      'found.unresponsive) && instance.state === "ended") {',
      { needs: ["instance-flap"] },
    ],
  }),
  ...mutantsOf("src/core/instances/instances.ts", {
    "an instance that never came is waited for": [
      'if (instance.state !== "starting" ||',
      'if (instance.state !== "ended" ||',
      { needs: ["instance-vanish"], scenario: "what was started is lost before anybody saw it" },
    ],
    "a touched instance leaves before its replacement can serve": [
      "if (instance.condemned && ready >= (instance.freshFirst ? wanted : 1))",
      "if (instance.condemned)",
    ],
    "the pool that serves is not kept": [
      "new Set(wantedPools(region))",
      "new Set(wantedPools({ ...region, stable: undefined }))",
    ],
    "the pool to go back to is not kept": [
      "new Set(wantedPools(region))",
      "new Set(wantedPools({ ...region, kept: [] }))",
    ],
    "a singleton starts beside its predecessor": [
      "if (conflicts) return 0",
      "",
      { needs: ['"procfile":true'] },
    ],
    "one instance too many": ["wanted - good.length,", "wanted + 1 - good.length,"],
  }),
  ...mutantsOf("src/core/evolve/evolve-releases.ts", {
    "a selected release keeps its old rank": [
      "order, selected: true",
      "selected: true",
      { needs: ['"order":"hotfix"'] },
    ],
  }),
  ...mutantsOf("src/core/state/process-types.ts", {
    "a release drops the scaled size": [
      "if (!serving?.scale) return",
      "if (serving !== null) return",
      { needs: ['"order":"scale"'] },
    ],
  }),
  ...mutantsOf("src/core/rollout/release-command.ts", {
    "release commands overlap": ["state.releaseJob || ", "", { needs: ['"procfile":true'] }],
  }),
  ...mutantsOf("src/core/evolve.ts", {
    "ids are used again": ["nextSerial: region.nextSerial + 1,", "nextSerial: region.nextSerial,"],
    "an automatic rollback is not counted": [
      "const counted = event.automatic",
      "const counted = event.automatic && at < 0",
      { needs: ['"suse"'] },
    ],
    "a pool that was left keeps its place": [
      "stable: event.to,",
      "stable: region.stable,",
      { needs: ['"order":"rollback"'], scenario: "a person takes a success back" },
    ],
    "what happened to a rollout that is forgotten breaks the fold": [
      "  if (!rollout) return app\n  const next = evolveRollout(",
      "  if (!rollout && number < 0) return app\n  const next = evolveRollout(",
    ],
  }),
]
