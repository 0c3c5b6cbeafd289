// Prints time and peak memory of one input at growing sizes: node bench/growth/measure.ts "immunity.yaml"
import { inputs } from "../../test/limits/inputs.ts"

export type Measured = { readonly size: number; readonly ms: number; readonly megabytes: number }

/** Repeats an input for as long, in milliseconds, and takes the fastest run. */
const patience = 300

const peak = (): number => process.resourceUsage().maxRSS / 1024

const input = inputs.find(({ name }) => name === process.argv[2])
if (!input)
  throw new Error(`there is no input ${process.argv[2]}; there are: ${inputs.map(({ name }) => name)}`)
const { usual, max = Number.POSITIVE_INFINITY, bring } = input
const sizes = [...new Set([1, 10, 100].map((times) => Math.min(max, usual * times)))]

async function timed(size: number): Promise<number> {
  const start = performance.now()
  const refused = await bring(size)
  if (refused !== undefined) throw new Error(`${input?.name} of ${size} was refused: ${refused}`)
  return performance.now() - start
}

// Compiled code and a first heap belong to no size.
for (let i = 0; i < 3; i++) await timed(usual)
const before = peak()
const peaks: number[] = []
// The peak never falls, so each size is brought once before any is repeated.
for (const size of sizes) {
  await timed(size)
  peaks.push(peak() - before)
}
const measured: Measured[] = []
for (const [i, size] of sizes.entries()) {
  const times: number[] = []
  const began = performance.now()
  while (times.length === 0 || performance.now() - began < patience) times.push(await timed(size))
  measured.push({ size, ms: Math.min(...times), megabytes: peaks[i] ?? 0 })
}
process.stdout.write(JSON.stringify(measured), () => process.exit())
