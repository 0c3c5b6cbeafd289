import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"
import { afterEach, beforeEach, expect, it } from "vitest"
import { appView } from "../../src/api/views/app-view.ts"
import { evolve } from "../../src/core/evolve.ts"
import { emptyApplication } from "../../src/core/state/empty-application.ts"
import type { Clock } from "../../src/ports/clock.ts"
import { openStore, type Store } from "../../src/store/store.ts"
import { testFolder } from "../../src/testing/folders.ts"

// A data folder and a backup as the first released store format has them: a gated region, three releases, a changed
// configuration, and a rollout that holds with half of the users.
const kept = (name: string): Buffer => readFileSync(new URL(`../fixtures/format-1/${name}`, import.meta.url))
const then = JSON.parse(kept("app.json").toString())
const clock: Clock = { now: () => 1_800_000_000_000, mono: () => 0, sleep: async () => {} }

let folder: string
let store: Store | undefined
beforeEach(() => {
  folder = testFolder()
})
afterEach(async () => {
  await store?.close()
})

/** Today's view of the application, limited to fields that format 1 already had. */
async function contentsOf({ journal, audit }: Store): Promise<unknown> {
  await audit(async () => {})
  const events = await journal.read("papi", 0)
  const state = events.reduce(evolve, emptyApplication("papi"))
  const view = appView(state, events.length, [], 0)
  return {
    version: view.version,
    regions: view.regions.map(({ name, serving, ready, size, gate }) => ({
      name,
      commit: serving?.commit,
      ready,
      size,
      gate,
    })),
    rollouts: view.rollouts.map(({ number, region, commit, subject, attempt, phase, weight }) => ({
      number,
      region,
      commit,
      subject,
      attempt,
      phase,
      weight,
    })),
    commits: view.commits.map(({ commit, subject, author, state: its }) => ({
      commit,
      subject,
      author,
      state: its,
    })),
    quarantined: view.quarantined.map(({ commit }) => commit),
  }
}

it("a data folder of store format 1 opens whole", async () => {
  const path = join(folder, "immunity.db")
  writeFileSync(path, gunzipSync(kept("immunity.db.gz")))
  store = await openStore({ path, clock })
  expect(await contentsOf(store)).toEqual(then)
  expect((await store.evidence.intervals("papi", 10, "shifting")).length).toBeGreaterThan(5)
})

it("a backup of store format 1 is restored whole", async () => {
  store = await openStore({ path: join(folder, "immunity.db"), clock })
  const lines = gunzipSync(kept("backup.jsonl.gz")).toString().trimEnd().split("\n")
  expect(
    await store.restore(
      (async function* () {
        yield* lines
      })(),
    ),
  ).toBe(188)
  // The expected view was saved one event before the folder was copied.
  expect(await contentsOf(store)).toEqual({ ...then, version: then.version - 1 })
})
