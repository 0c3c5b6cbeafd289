import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Chance, chanceFrom } from "../../../src/core/judge/fixtures.ts"
import { sleep } from "../../../src/testing/wait.ts"
import { processesOf } from "../../../src/tools/demo/leftovers.ts"
import { phaseOf } from "../../support/control-plane.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { type Testbed, withTestbed } from "./support/testbed.ts"

const sampleEveryMs = 2_000

/**
 * F19: random faults during continuous good and bad releases: control plane or agent are killed or frozen,
 * the repository is missing, the kill switch is set.
 */
async function soak(findings: Findings, scale: Scale): Promise<void> {
  const chance = chanceFrom(scale.runs ?? 4_711)
  await withTestbed(findings, scale, {}, async (testbed) => {
    await testbed.begin({ commandsEveryMs: 700 })
    const over = performance.now() + scale.soakMinutes * 60_000
    const samples = sampling(testbed, over)
    const releases = releaseWithoutEnd(testbed, over, chance)
    const done: Record<string, number> = {}
    try {
      while (performance.now() < over) {
        const name = pick(Object.keys(nemeses), chance)
        done[name] = (done[name] ?? 0) + 1
        await nemeses[name]?.(testbed, chance)
        await sleep(1_000 + chance() * 4_000)
      }
    } finally {
      findings.figures.nemeses = done
      findings.figures.outcomes = await releases
      Object.assign(findings.figures, slopes(await samples))
    }
    findings.runs = Object.values(done).reduce((sum, one) => sum + one, 0)
    await testbed.unlock()
    const last = testbed.cluster.commit("after all of it", "none")
    await testbed.cluster.climb(last, "succeeded")
    await testbed.checkForStrays()
  })
  findings.figures.soakMinutes = scale.soakMinutes
  findings.figures.scaledDown = "24 h in the specification; npm run suite -- faults --only F19 --soak 24"
}

const pidOf = (testbed: Testbed, what: string): number | undefined =>
  processesOf(testbed.cluster.dir).find(({ name }) => name.includes(`main.js ${what}`))?.pid

function send(pid: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(pid, signal)
  } catch {
    // The process has already ended.
  }
}

async function freeze(pid: number | undefined, ms: number): Promise<void> {
  send(pid, "SIGSTOP")
  await sleep(ms)
  send(pid, "SIGCONT")
}

const nemeses: Readonly<Record<string, (testbed: Testbed, chance: Chance) => Promise<void>>> = {
  killControlPlane: async (testbed) => testbed.cluster.kill(),
  killAgent: async (testbed) => send(pidOf(testbed, "agent"), "SIGKILL"),
  freezeControlPlane: (testbed, chance) => freeze(pidOf(testbed, "serve"), 1_000 + chance() * 9_000),
  freezeAgent: (testbed, chance) => freeze(pidOf(testbed, "agent"), 500 + chance() * 4_000),
  hideRepository: async (testbed, chance) => {
    const { repository } = testbed.cluster
    // Commits wait until the repository is back.
    hidden = true
    renameSync(repository, `${repository}.away`)
    await sleep(1_000 + chance() * 8_000)
    renameSync(`${repository}.away`, repository)
    hidden = false
  },
  killSwitch: async (testbed, chance) => {
    const file = join(testbed.cluster.dir, "server", "kill-switch")
    writeFileSync(file, "")
    await sleep(1_000 + chance() * 5_000)
    rmSync(file)
  },
}

let hidden = false

/** Releases good and bad commits one after the other; returns the number of each outcome. */
async function releaseWithoutEnd(
  testbed: Testbed,
  over: number,
  chance: Chance,
): Promise<Readonly<Record<string, number>>> {
  const outcomes: Record<string, number> = {}
  const ends = ["succeeded", "rolled-back", "failed", "superseded", "cancelled"]
  for (let number = 0; performance.now() < over; number++) {
    while (hidden) await sleep(50)
    const isBad = chance() < 0.3
    const commit = testbed.cluster.commit(`${isBad ? "bad" : "good"} ${number}`, isBad ? "errors" : "none")
    let phase = "none"
    const patience = performance.now() + 240_000
    while (!ends.includes(phase) && performance.now() < patience) {
      phase = await phaseOf(testbed.cluster.plane, commit).catch(() => "none")
      if (phase === "holding") await approve(testbed, commit)
      await sleep(200)
    }
    const expected = isBad ? ["rolled-back", "failed"] : ["succeeded", "superseded"]
    testbed.findings.expect(expected.includes(phase), `a ${isBad ? "bad" : "good"} release ended as ${phase}`)
    const key = `${isBad ? "bad" : "good"}:${phase}`
    outcomes[key] = (outcomes[key] ?? 0) + 1
    await testbed.unlock()
  }
  return outcomes
}

/** After three rollbacks in ten minutes, the control plane waits for an operator, who approves its proposal. */
async function approve(testbed: Testbed, commit: string): Promise<void> {
  const { plane } = testbed.cluster
  const app = await plane.app().catch(() => undefined)
  const mine = app?.rollouts.find((rollout) => commit.startsWith(rollout.commit) && rollout.asks)
  const path = `/v1/apps/papi/rollouts/${mine?.number}/approve`
  if (mine) await plane.call("POST", path, { reason: "as it proposes" }).catch(() => undefined)
}

type Sample = { readonly seconds: number; readonly rssMb: number; readonly descriptors: number }

/** Samples the router, which is never restarted here, so that leaks show. */
async function sampling(testbed: Testbed, over: number): Promise<readonly Sample[]> {
  const samples: Sample[] = []
  const pid = pidOf(testbed, "router")
  const began = performance.now()
  while (performance.now() < over) {
    await sleep(sampleEveryMs)
    try {
      const kb = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]
      const descriptors = readdirSync(`/proc/${pid}/fd`).length
      const seconds = (performance.now() - began) / 1_000
      samples.push({ seconds, rssMb: Number(kb) / 1_024, descriptors })
    } catch {
      testbed.findings.expect(false, "the router is gone")
      break
    }
  }
  return samples
}

/** The slopes by least squares over the second half, since the first one includes the warm-up. */
function slopes(all: readonly Sample[]): Readonly<Record<string, number>> {
  const half = all.slice(Math.floor(all.length / 2))
  const perHour = (of: (sample: Sample) => number): number => {
    const mean = (get: (sample: Sample) => number) =>
      half.reduce((sum, one) => sum + get(one), 0) / half.length
    const [x, y] = [mean(({ seconds }) => seconds), mean(of)]
    const over = half.reduce((sum, one) => sum + (one.seconds - x) * (of(one) - y), 0)
    const under = half.reduce((sum, one) => sum + (one.seconds - x) ** 2, 0)
    return Math.round((under === 0 ? 0 : over / under) * 3_600 * 10) / 10
  }
  return {
    routerRssMb: Math.round(all.at(-1)?.rssMb ?? 0),
    routerRssMbPerHour: perHour(({ rssMb }) => rssMb),
    routerDescriptors: all.at(-1)?.descriptors ?? 0,
    routerDescriptorsPerHour: perHour(({ descriptors }) => descriptors),
  }
}

const pick = (names: readonly string[], chance: Chance): string =>
  names[Math.floor(chance() * names.length)] ?? ""

export const f19: Fault = { id: "F19", title: "a nemesis chooses at random", run: soak }
