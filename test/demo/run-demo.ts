import { expect } from "vitest"
import { immunity } from "../support/run.ts"
import { progress } from "../support/steps.ts"

/** Flags of the demo, and how its bad commit must end. */
export type Kind = {
  readonly args: readonly string[]
  readonly ends: Readonly<Record<string, string | number | boolean>>
  readonly prints?: RegExp
}

/** Runs the demo with a good commit and this kind of bad one, and checks the result of both. */
export async function expectDemo(
  { args, ends, prints }: Kind,
  moreArgs: readonly string[] = [],
): Promise<void> {
  const { code, stdout, stderr } = await immunity(["demo", "--json", "--port", "0", ...args, ...moreArgs])
  const last = stdout.trim().split("\n").at(-1) ?? ""
  const result: Result = last.startsWith("{") ? JSON.parse(last) : {}
  expect(result, stderr).toMatchObject({
    good: {
      regions: { sandbox1: "succeeded", sandbox2: "succeeded", prod3: "succeeded", prod4: "succeeded" },
    },
    bad: ends,
    traffic: { failedBySwitching: 0 },
    leftovers: 0,
  })
  if (prints) expect(stderr).toMatch(prints)
  expect(code, stderr).toBe(0)
  progress(`${args.join(" ")}: ${summary(result)}`)
}

type Result = {
  readonly bad?: Readonly<Record<string, unknown>>
  readonly traffic?: {
    readonly requests: number
    readonly failed: number
  }
}

function summary({ bad, traffic }: Result): string {
  const because = bad?.metric === undefined ? "" : ` by ${bad.metric}`
  return `${bad?.outcome} in ${bad?.region}${because}; ${traffic?.failed} of ${traffic?.requests} requests failed, none by switching`
}
