// Records the journals of fixed simulator seeds again, after an intended change of a decision:
// node test/golden/simulated-journals.ts

import { readFileSync, writeFileSync } from "node:fs"
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib"
import { generate } from "../../sim/generate.ts"
import { run } from "../../sim/run.ts"
import type { StoreModel } from "../../sim/store.ts"
import { canonicalJson } from "../../src/core/model/canonical-json.ts"
import { encodeEvent } from "../../src/protocol/legacy/stored-names.ts"

const file = new URL("simulated-journals.json.br", import.meta.url)
export const seeds: readonly number[] = Array.from({ length: 40 }, (_, index) => index + 1)

/** One line for each event, in the form in which it is stored. */
export async function simulateJournal(seed: number): Promise<readonly string[]> {
  let store: StoreModel | undefined
  await run(generate(seed), undefined, {
    also: (cluster) => {
      store = cluster.store
    },
  })
  return (store?.feed(0, Number.POSITIVE_INFINITY) ?? []).map(({ stream, at, by, because, event }) =>
    canonicalJson({ stream, at, by, because, event: encodeEvent(event) }),
  )
}

export const recordedJournals = (): Readonly<Record<number, readonly string[]>> =>
  JSON.parse(brotliDecompressSync(readFileSync(file)).toString())

if (import.meta.main) {
  const journals: Record<number, readonly string[]> = {}
  for (const seed of seeds) journals[seed] = await simulateJournal(seed)
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 }
  writeFileSync(file, brotliCompressSync(JSON.stringify(journals), { params }))
}
