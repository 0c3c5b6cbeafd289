import { readFileSync } from "node:fs"
import { brotliDecompressSync } from "node:zlib"
import { describe, expect, it } from "vitest"
import { digestOf, type Proof, verify } from "../../src/engine/learning/verify.ts"

/** Rollouts of the incident replay, judged by the rules of 42252ea, whose `verify` accepts them. */
const proofs: Record<string, Proof> = JSON.parse(
  brotliDecompressSync(readFileSync(new URL("first-edition-proofs.json.br", import.meta.url))).toString(),
)

describe.each(Object.entries(proofs))("a rollout of the first edition with %s", (_, proof) => {
  it("verifies", () => {
    expect(verify(proof)).toEqual({ looks: proof.looks.length, differences: [] })
  })

  it("does not verify with another verdict, even under a matching hash", () => {
    const evidence = JSON.parse(
      JSON.stringify(proof.looks.at(-1)?.evidence).replace('"kind":"worse"', '"kind":"ok"'),
    )
    expect(verify({ ...proof, looks: [{ evidence, hash: digestOf(evidence) }] }).differences).toEqual([
      expect.stringContaining('recorded as "ok", recomputed as "worse"'),
    ])
  })
})
