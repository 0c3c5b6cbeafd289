import { immunity } from "../support/run.ts"

/** Flags of the demo, and how its bad commit must end. */
export type Kind = {
  readonly args: readonly string[]
  readonly ends: Readonly<Record<string, string | number | boolean>>
}

const regions = ["sandbox1", "sandbox2", "prod3", "prod4"] as const

/**
 * Runs the demo once for each kind, prints the results, and sets the exit code. `left` names remains that the
 * demo itself does not see.
 */
export async function runDemos(
  kinds: readonly Kind[],
  more: readonly string[] = [],
  left: () => Promise<readonly string[]> = async () => [],
): Promise<void> {
  let failed = 0
  for (const { args, ends } of kinds) {
    const began = performance.now()
    const { code, stdout, stderr } = await immunity([...["demo", "--json", "--port", "0"], ...args, ...more])
    const last = stdout.trim().split("\n").at(-1) ?? ""
    const result: Result = last.startsWith("{") ? JSON.parse(last) : {}
    const wrong = [...differences(result, ends), ...(await left()).map((name) => `${name} is left behind`)]
    if (code !== 0) wrong.push(`the exit code is ${code}`)
    if (wrong.length > 0) failed++
    const seconds = Math.round((performance.now() - began) / 1_000)
    process.stdout.write(
      wrong.length > 0
        ? `FAIL ${seconds} s: ${args.join(" ")}: ${wrong.join("; ")}\n${stderr}`
        : `ok   ${seconds} s: ${args.join(" ")}: ${summary(result)}\n`,
    )
  }
  process.stdout.write(`${kinds.length - failed} passed, ${failed} failed, 0 skipped\n`)
  if (failed > 0) process.exitCode = 1
}

type Result = {
  readonly good?: { readonly regions: Readonly<Record<string, string>> }
  readonly bad?: Readonly<Record<string, unknown>>
  readonly traffic?: {
    readonly requests: number
    readonly failed: number
    readonly failedBySwitching: number
  }
  readonly leftovers?: number
}

function summary({ bad, traffic }: Result): string {
  const because = bad?.metric === undefined ? "" : ` by ${bad.metric}`
  return `${bad?.outcome} in ${bad?.region}${because}; ${traffic?.failed} of ${traffic?.requests} requests failed, none by switching`
}

/** A sentence for everything in the result of a demo that differs from what must be. */
function differences({ good, bad, traffic, leftovers }: Result, ends: Kind["ends"]): string[] {
  return [
    ...Object.entries(ends).flatMap(([key, value]) =>
      bad?.[key] === value ? [] : [`${key} is ${bad?.[key]}, not ${value}`],
    ),
    ...regions.flatMap((region) =>
      good?.regions[region] === "succeeded" ? [] : [`the good commit: ${region} ${good?.regions[region]}`],
    ),
    ...(traffic?.failedBySwitching === 0
      ? []
      : [`${traffic?.failedBySwitching} requests failed by switching`]),
    ...(leftovers === 0 ? [] : [`${leftovers} things are left behind`]),
  ]
}
