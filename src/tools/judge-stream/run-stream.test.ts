import { Readable, Writable } from "node:stream"
import { describe, expect, it } from "vitest"
import { runStream } from "./run-stream.ts"

const header = {
  type: "header",
  case: "a",
  weight: 0.5,
  interval_s: 10,
  duration_s: 600,
  warmup_s: 60,
  metrics: [
    {
      name: "http_errors",
      kind: "proportion",
      direction: "increase-is-bad",
      critical: true,
      margin: { rel: 0.1, abs: 0.001 },
      temporality: "cumulative",
    },
  ],
}

/** The output for counters of both sides, where `bad` of the canary's 100 requests fail in each interval. */
const output = (lines: readonly unknown[]) => outputOf(lines.map((line) => JSON.stringify(line)))

async function outputOf(lines: readonly string[]): Promise<readonly { decision: string; t: number }[]> {
  const out: string[] = []
  const output = new Writable({
    write(chunk, _, done) {
      out.push(String(chunk))
      done()
    },
  })
  await runStream(Readable.from(lines.map((line) => `${line}\n`)), output)
  return out.map((text) => JSON.parse(text))
}

function rollout(bad: (i: number) => number, reset?: number): readonly unknown[] {
  const lines: unknown[] = [header]
  let [errors, total] = [0, 0]
  const obs = (t: number) => [
    { type: "obs", t, metric: "http_errors", role: "canary", errors, total },
    { type: "obs", t, metric: "http_errors", role: "control", errors: 0, total: t * 10 },
  ]
  lines.push(...obs(0))
  for (let i = 1; i <= 60; i++) {
    if (i === reset) [errors, total] = [0, 0]
    errors += bad(i)
    total += 100
    lines.push(...obs(10 * i), { type: "tick", t: 10 * i, ...(i === 60 ? { end: true } : {}) })
  }
  return lines
}

describe("a stream of measurements", () => {
  it("produces one decision per tick, and promotes a good release only at the end", async () => {
    const responses = await output(rollout(() => 0))
    expect(responses).toHaveLength(60)
    expect(responses.slice(0, -1).every(({ decision }) => decision === "hold")).toBe(true)
    expect(responses.at(-1)).toMatchObject({ case: "a", t: 600, decision: "promote" })
  })

  it("is rolled back where the canary fails, after its warm-up when that might explain it", async () => {
    const first = (responses: readonly { decision: string; t: number }[]) =>
      responses.find(({ decision }) => decision === "rollback")?.t
    expect(first(await output(rollout(() => 2)))).toBeGreaterThan(60)
    expect(first(await output(rollout((i) => (i > 30 ? 8 : 0))))).toBeGreaterThan(300)
    expect(first(await output(rollout(() => 50)))).toBeLessThanOrEqual(60)
  })

  it("is not confused by a counter that began anew, nor by ticks without data, which are never promoted", async () => {
    expect((await output(rollout(() => 0, 30))).at(-1)).toMatchObject({ decision: "promote" })
    const withoutData = rollout(() => 0).filter((line) => (line as { type: string }).type !== "obs")
    expect((await output(withoutData)).every(({ decision }) => decision === "hold")).toBe(true)
  })

  it("may name instances, whose counters reset separately; the baseline's provide the spread", async () => {
    // Failures of each baseline instance in a hundred requests; the canary's rate equals that of one of them.
    const run = (baseline: readonly number[]) => {
      const lines: unknown[] = [header]
      const counters = new Map<string, { errors: number; total: number }>()
      for (let t = 0; t <= 600; t += 10) {
        const line = (role: string, instance: string, bad: number) => {
          const began = instance === "b" && t === 300
          const before = (began ? undefined : counters.get(instance)) ?? { errors: 0, total: 0 }
          const now = { errors: before.errors + bad, total: before.total + 100 }
          counters.set(instance, now)
          lines.push({ type: "obs", t, metric: "http_errors", role, instance, ...now })
        }
        for (const id of ["x", "y"]) line("canary", id, 10)
        baseline.forEach((bad, i) => {
          line("control", "abcdef"[i] ?? "", bad)
        })
        if (t > 0) lines.push({ type: "tick", t, ...(t === 600 ? { end: true } : {}) })
      }
      return output(lines)
    }
    const alike = await run([6, 6, 6, 6, 6, 6])
    expect(alike.some(({ decision }) => decision === "rollback")).toBe(true)
    const unlike = await run([2, 4, 5, 7, 8, 10])
    expect(unlike.every(({ decision }) => decision === "hold")).toBe(true)
  })

  it("with a bad line ends with its number and what was expected", async () => {
    await expect(output([{ type: "tick", t: 10 }])).rejects.toThrow(/line 1: tick before the header/)
    await expect(output([header, { type: "obs", t: 10 }])).rejects.toThrow(/line 2: .*without "metric"/)
    await expect(output([header, { kind: "obs" }])).rejects.toThrow(/line 2: .*expected header, obs or tick/)
    await expect(output([])).rejects.toThrow(/the stream is empty/)
  })

  it("that could never be judged ends with the line, the field and the remedy", async () => {
    const levels = { ...header.metrics[0], name: "cpu", kind: "gauge" }
    const times = { ...header.metrics[0], name: "time", kind: "latency-histogram", le: [50, "+Inf"] }
    const whole = { ...header, metrics: [...header.metrics, levels, times] }
    const obs = { type: "obs", t: 10, metric: "http_errors", role: "canary", errors: 1, total: 10 }
    const refused = async (line: object, why: string) =>
      expect(output([whole, obs, line])).rejects.toThrow(`line 3: ${why}`)
    const proportion = "an observation of http_errors (proportion)"
    await refused(
      { ...obs, total: "10" },
      `${proportion}: "total" must be a number of 0 or more, not "10": write numbers without quotes`,
    )
    await refused({ ...obs, errors: null }, `${proportion}: "errors" must be a number of 0 or more, not null`)
    await refused({ ...obs, total: undefined }, `${proportion} without "total"`)
    await refused({ ...obs, errors: 150, total: 100 }, '"errors" is 150 but "total" is 100')
    await refused({ ...obs, t: "10" }, 'a line of type obs: "t" must be a number, not "10"')
    await refused({ ...obs, role: "baseline" }, 'a line of type obs: "role" must be canary or control')
    await refused(
      { ...obs, metric: "http_error" },
      '"metric" is "http_error", which the header does not have: write http_errors or cpu or time',
    )
    await refused({ ...obs, metric: "cpu", value: "1.5" }, 'an observation of cpu (gauge): "value" must be')
    await refused(
      { ...obs, metric: "time", counts: ["1", "2"] },
      "an observation of time (latency-histogram)",
    )
    await refused({ ...obs, metric: "time", counts: [1] }, '"counts" has 1 numbers and time 2 bounds')
    await refused({ type: "tick", t: 10, end: "true" }, 'a line of type tick: "end" must be true or false')
    expect(
      await output([whole, { ...obs, metric: "cpu", value: "NaN" }, { type: "tick", t: 10 }]),
    ).toHaveLength(1)
  })

  it("may begin with a byte order mark, and gets a hint for values that JSON cannot express", async () => {
    const first = `\uFEFF${JSON.stringify(header)}`
    expect(await outputOf([first, '{"type":"tick","t":10}'])).toHaveLength(1)
    await expect(outputOf([first, '{"type":"obs","value": NaN}'])).rejects.toThrow(
      /line 2: .*; write "NaN", in quotes/,
    )
  })

  it("requires a header that describes each metric", async () => {
    const refused = async (changed: object, why: string) =>
      expect(output([{ ...header, metrics: [{ ...header.metrics[0], ...changed }] }])).rejects.toThrow(
        `line 1: ${why}`,
      )
    await refused({ direction: "up" }, 'metrics[0]: "direction" must be increase-is-bad or decrease-is-bad')
    await refused({ margin: { rel: "0.1", abs: 0 } }, 'metrics[0]: "margin" must be')
    await refused({ critical: "false" }, 'metrics[0]: "critical" must be true or false, not "false"')
    await refused({ kind: "latency-histogram" }, 'metrics[0] without "le"')
    await refused(
      { kind: "latency-histogram", le: [100, 50] },
      'metrics[0]: "le" must be a list of increasing',
    )
    await refused(
      { direction: "decrease-is-bad", margin: { rel: 1, abs: 0 } },
      'metrics[0]: "margin.rel" is 1',
    )
    await expect(output([{ ...header, interval_s: "10" }])).rejects.toThrow(/line 1: .*"interval_s" must be/)
    await expect(output([{ ...header, metrics: [...header.metrics, ...header.metrics] }])).rejects.toThrow(
      /metrics\[1\] repeats the name "http_errors"/,
    )
  })
})
