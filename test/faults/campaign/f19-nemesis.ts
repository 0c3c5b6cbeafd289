import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Chance, chanceFrom } from "../../../src/core/judge/fixtures.ts"
import { sleep } from "../../../src/testing/wait.ts"
import { processesOf } from "../../../src/tools/demo/leftovers.ts"
import { phaseOf } from "../../support/control-plane.ts"
import type { Fault, Findings, Scale } from "./stage/result.ts"
import { type Trial, withTrial } from "./stage/trial.ts"

const sampleEveryMs = 2_000

/**
 * F19: random faults during continuous good and bad releases: control plane or agent are killed or frozen,
 * the repository is missing, the kill switch is set.
 */
async function soak(findings: Findings, scale: Scale): Promise<void> {
  const chance = chanceFrom(scale.runs ?? 4_711)
  await withTrial(findings, scale, {}, async (trial) => {
    await trial.begin({ commandsEveryMs: 700 })
    const over = performance.now() + scale.soakMinutes * 60_000
    const samples = sampling(trial, over)
    const releases = releaseWithoutEnd(trial, over, chance)
    const done: Record<string, number> = {}
    try {
      while (performance.now() < over) {
        const name = pick(Object.keys(nemeses), chance)
        done[name] = (done[name] ?? 0) + 1
        await nemeses[name]?.(trial, chance)
        await sleep(1_000 + chance() * 4_000)
      }
    } finally {
      findings.figures.nemeses = done
      findings.figures.outcomes = await releases
      Object.assign(findings.figures, slopes(await samples))
    }
    findings.runs = Object.values(done).reduce((sum, one) => sum + one, 0)
    await trial.unlock()
    const last = trial.cluster.commit("after all of it", "none")
    await trial.cluster.climb(last, "succeeded")
    await trial.checkForStrays()
  })
  findings.figures.soakMinutes = scale.soakMinutes
  findings.figures.scaledDown = "24 h in the specification; npm run suite -- faults --only F19 --soak 24"
}

const pidOf = (trial: Trial, what: string): number | undefined =>
  processesOf(trial.cluster.dir).find(({ name }) => name.includes(`main.js ${what}`))?.pid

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

const nemeses: Readonly<Record<string, (trial: Trial, chance: Chance) => Promise<void>>> = {
  killControlPlane: async (trial) => trial.cluster.kill(),
  killAgent: async (trial) => send(pidOf(trial, "agent"), "SIGKILL"),
  freezeControlPlane: (trial, chance) => freeze(pidOf(trial, "serve"), 1_000 + chance() * 9_000),
  freezeAgent: (trial, chance) => freeze(pidOf(trial, "agent"), 500 + chance() * 4_000),
  hideRepository: async (trial, chance) => {
    const { repository } = trial.cluster
    // Commits wait until the repository is back.
    hidden = true
    renameSync(repository, `${repository}.away`)
    await sleep(1_000 + chance() * 8_000)
    renameSync(`${repository}.away`, repository)
    hidden = false
  },
  killSwitch: async (trial, chance) => {
    const file = join(trial.cluster.dir, "server", "kill-switch")
    writeFileSync(file, "")
    await sleep(1_000 + chance() * 5_000)
    rmSync(file)
  },
}

let hidden = false

/** Releases good and bad commits one after the other; returns the number of each outcome. */
async function releaseWithoutEnd(
  trial: Trial,
  over: number,
  chance: Chance,
): Promise<Readonly<Record<string, number>>> {
  const outcomes: Record<string, number> = {}
  const ends = ["succeeded", "rolled-back", "failed", "superseded", "cancelled"]
  for (let number = 0; performance.now() < over; number++) {
    while (hidden) await sleep(50)
    const isBad = chance() < 0.3
    const commit = trial.cluster.commit(`${isBad ? "bad" : "good"} ${number}`, isBad ? "errors" : "none")
    let phase = "none"
    const patience = performance.now() + 240_000
    while (!ends.includes(phase) && performance.now() < patience) {
      phase = await phaseOf(trial.cluster.plane, commit).catch(() => "none")
      if (phase === "holding") await approve(trial, commit)
      await sleep(200)
    }
    const expected = isBad ? ["rolled-back", "failed"] : ["succeeded", "superseded"]
    trial.findings.expect(expected.includes(phase), `a ${isBad ? "bad" : "good"} release ended as ${phase}`)
    const key = `${isBad ? "bad" : "good"}:${phase}`
    outcomes[key] = (outcomes[key] ?? 0) + 1
    await trial.unlock()
  }
  return outcomes
}

/** After three rollbacks in ten minutes, the control plane waits for an operator, who approves its proposal. */
async function approve(trial: Trial, commit: string): Promise<void> {
  const { plane } = trial.cluster
  const app = await plane.app().catch(() => undefined)
  const mine = app?.rollouts.find((rollout) => commit.startsWith(rollout.commit) && rollout.asks)
  const path = `/v1/apps/papi/rollouts/${mine?.number}/approve`
  if (mine) await plane.call("POST", path, { reason: "as it proposes" }).catch(() => undefined)
}

type Sample = { readonly seconds: number; readonly rssMb: number; readonly descriptors: number }

/** Samples the router, which is never restarted here, so that leaks show. */
async function sampling(trial: Trial, over: number): Promise<readonly Sample[]> {
  const samples: Sample[] = []
  const pid = pidOf(trial, "router")
  const began = performance.now()
  while (performance.now() < over) {
    await sleep(sampleEveryMs)
    try {
      const kb = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]
      const descriptors = readdirSync(`/proc/${pid}/fd`).length
      const seconds = (performance.now() - began) / 1_000
      samples.push({ seconds, rssMb: Number(kb) / 1_024, descriptors })
    } catch {
      trial.findings.expect(false, "the router is gone")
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
