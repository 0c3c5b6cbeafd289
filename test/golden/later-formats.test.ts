import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Readable } from "node:stream"
import { gunzipSync } from "node:zlib"
import { expect, it, onTestFinished } from "vitest"
import { appView } from "../../src/api/views/app-view.ts"
import { snapshotsView } from "../../src/api/views/snapshots.ts"
import { evolve } from "../../src/core/evolve.ts"
import { emptyApplication } from "../../src/core/state/empty-application.ts"
import { exportComparison } from "../../src/engine/analysis/comparison-export.ts"
import { replay } from "../../src/engine/learning/replay.ts"
import { digestOf, verify } from "../../src/engine/learning/verify.ts"
import { configPurpose } from "../../src/ports/sealer.ts"
import { aesSealer } from "../../src/providers/sealer/aes.ts"
import { openStore } from "../../src/store/store.ts"
import { testFolder } from "../../src/testing/folders.ts"

// Written under traffic by 73b371d, a87d8e2, 42252ea, ebfbc7d9, cdf99f51 and 011670fa (formats 2 to 7): two good
// releases and a rollback.
const fixture = (format: number, name: string) =>
  gunzipSync(readFileSync(new URL(`../fixtures/format-${format}/${name}.gz`, import.meta.url)))
// Format 3 adds a secret, release commands, scaling, maintenance and a one-off command; format 4 has rehearsals and
// early ends; format 5 has a halted migration, snapshots, both kinds of restore and a queued fourth rollout.
// Formats 6 and 7, from record-format.ts, have services, a bridge, a restore in place, a new source and two renames.
const backupRows: Record<number, number> = { 2: 144, 3: 288, 4: 1_118, 5: 298, 6: 456, 7: 471 }
const clock = { now: () => 1_800_000_000_000, mono: () => 0, sleep: async () => {} }

async function open(kind: string, format: number) {
  const path = join(testFolder(), "immunity.db")
  if (kind === "data folder") writeFileSync(path, fixture(format, "immunity.db"))
  const store = await openStore({ path, clock })
  onTestFinished(() => store.close())
  if (kind === "backup") {
    const lines = fixture(format, "backup.jsonl").toString().trimEnd().split("\n")
    expect(await store.restore(Readable.from(lines))).toBe(backupRows[format])
  }
  await store.audit(async () => {})
  const events = await store.journal.read("papi", 0)
  return { store, events, state: events.reduce(evolve, emptyApplication("papi")) }
}

it.each([
  ["data folder", 2],
  ["backup", 2],
  ["data folder", 3],
  ["backup", 3],
  ["data folder", 4],
  ["backup", 4],
  ["data folder", 5],
  ["backup", 5],
  ["data folder", 6],
  ["backup", 6],
  ["data folder", 7],
  ["backup", 7],
])("a %s of store format %i opens, and its rollouts verify and replay", async (kind, format) => {
  const { store, events, state } = await open(kind, format)
  const rollouts = Object.values(state.rollouts).slice(0, 3)
  expect(rollouts.map(({ phase }) => phase.name)).toEqual(["succeeded", "succeeded", "rolled-back"])
  expect(state.locks).toHaveLength(1)

  for (const rollout of rollouts) {
    const [shifting, baking] = [
      await exportComparison(store.evidence, state, rollout, "shifting"),
      await exportComparison(store.evidence, state, rollout, "baking"),
    ]
    const hashes = events.flatMap(({ event }) =>
      event.type === "evaluated" && event.rollout === rollout.number ? event.evaluation.evidence : [],
    )
    const evaluations = await Promise.all(
      hashes.map(async (hash) => ({ hash, evidence: await store.evidence.get(hash) })),
    )
    const stages = [shifting, baking].map((lines) => ({ lines, digests: lines.map(digestOf) }))
    expect(evaluations).not.toEqual([])
    expect(verify({ rollout: "papi", stages, looks: evaluations }).differences).toEqual([])
    expect(replay(shifting, "production", rollout.policy)?.then.action === "rollback").toBe(
      rollout.number === 3,
    )
  }
})

it.each([
  ["data folder", 3],
  ["backup", 3],
  ["data folder", 4],
  ["backup", 4],
  ["data folder", 5],
  ["backup", 5],
  ["data folder", 6],
  ["backup", 6],
  ["data folder", 7],
  ["backup", 7],
])("a %s of store format %i keeps its scale and its secret", async (kind, format) => {
  const { events, state } = await open(kind, format)
  expect(appView(state, events.length, [], 0).regions).toMatchObject([{ ready: 3, size: 3 }])
  const sealer = aesSealer({
    whose: "the fixture",
    key: () => `a-key-that-protects-only-the-fixture-of-format-${format}`,
  })
  const { TOKEN: token } = state.configuration.common
  const sealed = token && "sealed" in token ? token.sealed : ""
  expect(sealer.open(sealed, configPurpose("papi", "TOKEN"))).toBe("fixture-secret")
})

it.each(["data folder", "backup"])(
  "a %s of store format 5 keeps its trials, snapshots and restore",
  async (kind) => {
    const { state } = await open(kind, 5)
    expect(state.rollouts[2]?.migrationTrial?.result).toMatchObject({
      findings: [{ entry: "migration data orders.note" }],
    })
    expect(snapshotsView(state, state.snapshots?.[0]?.takenAt ?? 0)).toMatchObject({
      snapshots: ["a restore", "the migration of rollout 3", "the migration of rollout 2"].map((event) => ({
        occasion: `before ${event}`,
        databases: ["data/app.db"],
      })),
      restore: { state: "succeeded" },
    })
    expect([state.rollouts[4]?.phase.name, state.regions[0]?.maintenance]).toEqual(["queued", undefined])
  },
)

it.each([
  ["data folder", 6, 1_799_034_055_042],
  ["backup", 6, 1_799_034_055_042],
  ["data folder", 7, 1_799_554_807_629],
  ["backup", 7, 1_799_554_807_629],
])(
  "a %s of store format %i keeps its services, bridge, restore, source and names",
  async (kind, format, appliedAt) => {
    const { state } = await open(kind, format)
    const ready = { region: "production", server: "local", hasData: true, report: { state: "ready" } }
    expect(state.services?.toSorted((a, b) => a.name.localeCompare(b.name))).toMatchObject([
      {
        ...ready,
        name: "cache",
        definition: { engine: "redis", args: ["--maxmemory", "5mb"] },
        appliedAt,
      },
      { ...ready, name: "db", definition: { engine: "postgresql" }, appliedAt: 0 },
    ])
    expect(state.rollouts[2]?.migrationTrial?.result).toMatchObject({ bridges: [{ column: "paid" }] })
    expect(snapshotsView(state, state.snapshots?.[0]?.takenAt ?? 0)).toMatchObject({
      snapshots: ["a restore", "the migration of rollout 2"].map((event) => ({
        occasion: `before ${event}`,
        databases: ["data/app.db", "db"],
      })),
      restore: { state: "succeeded" },
    })
    expect(state).toMatchObject({ source: { branch: "stable" }, names: ["papi", "shop", "papi"] })
  },
)
