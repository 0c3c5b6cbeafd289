import { hash } from "node:crypto"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { Readable } from "node:stream"
import { gunzipSync } from "node:zlib"
import { describe, expect, it, onTestFinished } from "vitest"
import { canonicalJson } from "../../src/core/model/canonical-json.ts"
import { openStore, type Store } from "../../src/store/store.ts"
import { testFolder } from "../../src/testing/folders.ts"

const clock = { now: () => 1_800_000_000_000, mono: () => 0, sleep: async () => {} }

async function emptyStore(): Promise<Store> {
  const store = await openStore({ path: join(testFolder(), "immunity.db"), clock })
  onTestFinished(() => store.close())
  return store
}

const backupOf = (store: Store): Promise<string[]> => Readable.from(store.backup()).toArray()

const rowsOf = (backup: readonly string[], name: string) =>
  backup.map((line) => JSON.parse(line)).flatMap(({ table, row }) => (table === name ? [row] : []))

const chainOf = (backup: readonly string[]) =>
  rowsOf(backup, "event").map(({ kind, body, prev_hash, hash }) => ({ kind, body, prev_hash, hash }))

describe.each([
  [1, "9769001"],
  [2, "73b371d"],
  [3, "a87d8e2"],
  [4, "42252ea"],
  [5, "ebfbc7d9"],
  [6, "cdf99f51"],
  [7, "011670fa"],
])("store format %i, written by %s", (format) => {
  const file = new URL(`../fixtures/format-${format}/backup.jsonl.gz`, import.meta.url)
  const golden = gunzipSync(readFileSync(file)).toString().trimEnd().split("\n")

  async function restored(): Promise<Store> {
    const store = await emptyStore()
    await store.restore(Readable.from(golden))
    return store
  }

  it("is restored and backed up byte for byte", async () => {
    const backup = await backupOf(await restored())
    for (const table of ["event", "interval", "evidence"]) {
      expect(rowsOf(golden, table)).not.toEqual([])
      expect(rowsOf(backup, table)).toEqual(rowsOf(golden, table))
    }
  })

  it("has events that are read and stored again with the same bytes and audit hashes", async () => {
    const events = await (await restored()).journal.read("papi", 0)
    const copy = await emptyStore()
    const lease = await copy.leases.acquire("app/papi", "test", 60_000)
    await copy.journal.append({ stream: "papi", expected: 0, epoch: lease?.epoch ?? 0, events, outbox: [] })
    await copy.audit(async () => {})
    expect(chainOf(await backupOf(copy))).toEqual(chainOf(golden))
  })

  it("has evidence that is read unchanged and matches its hash", async () => {
    const { evidence } = await restored()
    for (const row of rowsOf(golden, "evidence"))
      expect(hash("sha256", canonicalJson(await evidence.get(row.hash)))).toBe(row.hash)
  })
})
