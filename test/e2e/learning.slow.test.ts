import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest"
import type { RecordView } from "../../src/api/contract/record-view.ts"
import type { Proof } from "../../src/engine/learning/verify.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 12 * slowMinute })

/** With so low an agreement, two confirmed rollbacks are enough for a proposal. */
const pipeline = ([production]: readonly number[]) =>
  smallPapi(`regions:
  - { name: production, listen: ${production}, bake: 0s, compare: { for: 20s, warmup: 0s } }
autonomy: { halt: manual, rollback: manual, agreement: 5% }
lock: { on: [halt, rollback] }
`)

const cluster = await clusterForTests(1, pipeline)

describe("operators approve actions until their record makes them automatic", () => {
  let users: NodeJS.Timeout
  const run = commandLineOf(cluster)

  beforeAll(async () => {
    cluster.serve()
    await cluster.climb(await first(), "succeeded")
    users = setInterval(() => {
      void fetch(`http://127.0.0.1:${cluster.ports[1]}/`, { method: "POST" }).catch(() => undefined)
    }, 10)
  }, 5 * slowMinute)
  afterAll(() => clearInterval(users))

  const first = async () => {
    const commit = cluster.commit("first version", "none")
    await cluster.add()
    return commit
  }

  /** The newest rollout once it is in one of these phases. */
  const newest = (commit: string, ...phases: readonly string[]) =>
    cluster.until(
      `${commit.slice(0, 7)} ${phases.join(" or ")}`,
      async () => {
        const [rollout] = (await cluster.app()).rollouts
        return rollout?.commit === commit.slice(0, 7) && phases.includes(rollout.phase) ? rollout : undefined
      },
      3 * slowMinute,
    )

  const record = async (): Promise<RecordView> =>
    JSON.parse((await run("record", "papi", "--json")).stdout) as RecordView

  it("two confirmed bad commits lead to a record, a proposal and automation", async () => {
    for (const [n, flaw] of ["errors", "slow"].entries()) {
      const commit = cluster.commit(`change ${n}`, flaw)
      const { number } = await newest(commit, "holding")
      const applied = await run("approve", `papi#${number}`, "--reason", "users meet errors", "--yes")
      expect(applied.code, applied.stderr).toBe(5)
      const response = ["--reason", "the change was wrong", "--finding", "bad", "--yes"]
      const unlocked = await run("lock", "release", "papi", ...response)
      expect(unlocked.code, unlocked.stderr).toBe(0)
    }
    const known = await record()
    expect(known.metrics.find(({ metric }) => metric === "error_rate")?.precision).toEqual({
      right: 1,
      of: 1,
    })
    expect(known.decisions).toHaveLength(2)
    const rollback = known.actions.find(({ action }) => action === "rollback")
    expect(rollback).toMatchObject({ agreed: 2, disagreed: 0, automatic: false, advice: "grant" })
    const page = await fetch(`${cluster.url}/a/papi/record`).then((response) => response.text())
    expect(page).toContain("rollback can be automated: operators agreed in 2 of 2 cases")

    const adoption = await run("adoption", "papi")
    expect(adoption.stdout).toMatch(/^! decisions on record +2 decisions so far$/m)
    expect(adoption.stdout).toContain("automatic: advance")

    const reason = "it was right each time"
    const granted = await run("automation", "grant", "papi", "rollback", "--reason", reason, "--yes")
    expect(granted.code, granted.stderr).toBe(0)
    await newest(cluster.commit("one more", "errors"), "rolled-back")
    expect((await record()).actions.find(({ action }) => action === "rollback")?.automatic).toBe(true)
  })

  it("a verdict is judged again from its measurements, and a changed number is found", async () => {
    const judged = (await record()).decisions.at(-1)?.rollout
    const whole = await run("verify", `papi#${judged}`)
    expect([whole.code, whole.stdout]).toEqual([0, expect.stringMatching(/all [1-9]\d* evaluations match/)])
    const proof = JSON.parse((await run("export", "proof", `papi#${judged}`)).stdout) as Proof
    const file = join(cluster.dir, "proof.json")
    change(proof, ["looks", "0", "evidence", "verdicts", "0", "logEvidence"])
    writeFileSync(file, JSON.stringify(proof))
    const found = await run("verify", `papi#${judged}`, "--file", file)
    expect(found.code).toBe(9)
    expect(found.stdout).toMatch(/^! check \d+ error_rate logEvidence: recorded as .*, recomputed as /)
  })

  it("recent errors are shown with the release that logged them", async () => {
    expect((await run("lock", "release", "papi", "--reason", "next", "--yes")).code).toBe(0)
    const boom = 'console.error(new Date().toISOString(), "GET /orders TypeError: no price")\n'
    const server = `${boom}${readFileSync(join(cluster.repository, "server.js"), "utf8")}`
    const commit = cluster.commit("logs an error", "none", { "server.js": server })
    const { number } = await newest(commit, "succeeded", "shifting", "baking")
    const { stdout } = await run("errors", `papi#${number}`)
    expect(stdout).toMatch(/^! +1 times {2}\/orders .*\n {2}.*TypeError: no price$/m)
    const page = await fetch(`${cluster.url}/a/papi/r/${number}`).then((response) => response.text())
    expect(page).toMatch(/TypeError: no price<\/code>.{0,300} New error</)
  })

  it("a changed file is replayed over all recorded rollouts before it is committed", async () => {
    const file = join(cluster.dir, "next.yaml")
    const text = pipeline(cluster.ports.slice(1))
    writeFileSync(file, text)
    const same = await run("replay", "papi", "--policy", file)
    expect([same.code, same.stdout]).toEqual([0, "0 of 3 rollouts would have had a different outcome\n"])
    const withoutData = `${text}metrics: { list: { error_rate: { tolerate: 90pp }, latency_p95: { tolerate: 9000% } } }\n`
    writeFileSync(file, withoutData)
    const other = await run("replay", "papi", "--policy", file)
    const wouldGoOn =
      /papi#\d+ shifting would be [a-z ]+ instead of rolled back: error_rate: .* requests failed/
    expect(other.stdout).toMatch(wouldGoOn)
    const commit = cluster.commit("judge milder", "none", { "immunity.yaml": withoutData })
    const { number } = await newest(commit, "succeeded", "baking", "shifting")
    const page = (path: string) => fetch(`${cluster.url}${path}`).then((response) => response.text())
    expect(await page(`/a/papi/r/${number}`)).toContain(`/a/papi/r/${number}/replay`)
    expect(await page(`/a/papi/r/${number}/replay`)).toMatch(wouldGoOn)
  })
})

function change(value: unknown, path: readonly string[]): void {
  const inside = path.slice(0, -1).reduce((found, key) => (found as Record<string, unknown>)[key], value)
  const holder = inside as Record<string, number>
  const key = path.at(-1) ?? ""
  holder[key] = (holder[key] ?? 0) + 1
}
