import { expect, it } from "vitest"
import { sleep } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { progress } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { Hosts } from "./network.ts"
import { Site } from "./site.ts"
import { Users } from "./users.ts"

// Flag: --compute process|docker. Docker needs an engine on each host, but no registry.
const compute = suiteOption("compute") ?? "process"
const size = 6
const perSecond = 100
const cutForMs = 25_000
const maxSecondsToConverge = 60

const tenths = (ms: number): number => Math.round(ms / 100) / 10

type Cut = {
  readonly cutSeconds: number
  readonly convergedSeconds: number
  readonly slowestMs: number
  readonly slowerThan1s: number
  /** The time of the last request that was slow because the router had not yet ejected the host. */
  readonly ejectedSeconds: number
}

it("rollouts over three hosts fail no request while one host is cut off, and converge afterwards", async ({
  skip,
}) => {
  const impossible = Hosts.impossible()
  skip(impossible !== undefined, impossible)
  const hosts = Hosts.up(3)
  const site = new Site(hosts, size, compute === "docker", await freePorts(3))
  const ending = new AbortController()
  let users: Users | undefined
  let hasPassed = false
  try {
    await site.open()
    progress(`three servers have joined; their files are in ${site.dir}`)
    site.commit("first", 5)
    await site.call("POST", "/v1/apps", { url: `${site.dir}/repository`, app: "shop" })
    await succeeded(site, 1)
    progress(`the first release runs: ${JSON.stringify(await onEach(site))}`)
    users = new Users(site.listen, perSecond)
    const counted = count(site, ending.signal)
    const silent = await cutDuring(site, users, 2, {
      what: "b is cut off",
      cut: () => hosts.partition(1),
      heal: () => hosts.heal(1),
    })
    site.commit("third", 5)
    await succeeded(site, 3)
    const spread = await spreadOf(site, 3)
    progress(`the release after its return is spread: ${JSON.stringify(spread)}`)
    const oneWay = await cutDuring(site, users, 4, {
      what: "c receives packets and can send none",
      cut: () => hosts.mute(2),
      heal: () => hosts.unmute(2),
    })
    await users.stop()
    ending.abort()
    const peak = await counted
    const failed = users.seen.filter(({ failure }) => failure !== undefined)
    const figures = {
      compute,
      requests: users.seen.length,
      failed: failed.length,
      peak,
      spread,
      silent,
      oneWay,
    }
    progress(JSON.stringify(figures))
    expect(failed).toEqual([])
    // A pool may exceed its size by the share of one unknown server. The three pools: serving, kept and new.
    expect(peak.ofOnePool).toBeLessThanOrEqual(size + Math.ceil(size / 3))
    expect(peak.pools).toBeLessThanOrEqual(3)
    expect(Math.max(silent.convergedSeconds, oneWay.convergedSeconds)).toBeLessThanOrEqual(
      maxSecondsToConverge,
    )
    for (const server of site.servers) expect(spread[server]).toBe(size / 3)
    hasPassed = true
  } catch (error) {
    progress(JSON.stringify(await site.call("GET", "/v1/servers").catch(() => undefined)))
    progress(JSON.stringify(await site.instances().catch(() => undefined)))
    throw error
  } finally {
    ending.abort()
    await users?.stop()
    expect.soft(await close(site, hosts, !hasPassed), "leftovers").toEqual([])
  }
})

/** Cuts a host off during a rollout, and measures the time from its return until all is as wanted. */
async function cutDuring(
  site: Site,
  users: Users,
  number: number,
  fault: { readonly what: string; readonly cut: () => void; readonly heal: () => void },
): Promise<Cut> {
  site.commit(`number ${number}`, 5 + (number % 2))
  const rolling = async () => (await site.app()).rollouts.find((known) => known.number === number)
  await site.until(
    `rollout ${number} to meet users`,
    async () => ((await rolling())?.weight ?? 0) > 0 || undefined,
  )
  fault.cut()
  const cutAt = Date.now()
  progress(`${fault.what}, in the middle of rollout ${number}`)
  await sleep(cutForMs)
  progress(`it comes back; meanwhile: ${(await rolling())?.sentence}`)
  fault.heal()
  const healedAt = Date.now()
  const seconds = tenths((await converged(site, number)) - healedAt)
  progress(`as wanted again ${seconds} s after healing: ${JSON.stringify(await onEach(site))}`)
  const during = users.seen.filter(({ at }) => at >= cutAt - 1_000 && at < healedAt)
  const slow = during.filter(({ ms }) => ms > 1_000)
  return {
    cutSeconds: cutForMs / 1_000,
    convergedSeconds: seconds,
    slowestMs: Math.round(Math.max(...during.map(({ ms }) => ms))),
    slowerThan1s: slow.length,
    ejectedSeconds: Math.max(0, tenths(Math.max(cutAt, ...slow.map(({ at }) => at)) - cutAt)),
  }
}

/** The number of instances of a rollout on each server. */
async function spreadOf(site: Site, number: number): Promise<Readonly<Record<string, number>>> {
  const mine = (await site.instances()).filter(({ rollout, leaving }) => rollout === number && !leaving)
  const on = (server: string) => mine.filter((instance) => instance.server === server).length
  return Object.fromEntries(site.servers.map((server) => [server, on(server)]))
}

async function close(site: Site, hosts: Hosts, keep: boolean): Promise<readonly string[]> {
  const left = await site.close(keep)
  hosts.down()
  if (keep) progress(`the logs are in ${site.dir}`)
  return left
}

function succeeded(site: Site, number: number): Promise<true> {
  return site.until(`rollout ${number} to succeed`, async () => {
    const rollout = (await site.app()).rollouts.find((known) => known.number === number)
    return rollout?.phase === "succeeded" || undefined
  })
}

type Peak = { readonly instances: number; readonly pools: number; readonly ofOnePool: number }

/**
 * The most instances that ran at one moment, also on hosts that are cut off. The last part but one of an
 * instance's name is its rollout.
 */
async function count(site: Site, signal: AbortSignal): Promise<Peak> {
  let peak: Peak = { instances: 0, pools: 0, ofOnePool: 0 }
  while (!signal.aborted) {
    const running = (
      await Promise.all(site.servers.map((server) => site.running(server).catch(() => [])))
    ).flat()
    const pools = Map.groupBy(running, (id) => id.split("-").at(-2))
    peak = {
      instances: Math.max(peak.instances, running.length),
      pools: Math.max(peak.pools, pools.size),
      ofOnePool: Math.max(peak.ofOnePool, ...[...pools.values()].map(({ length }) => length)),
    }
    await sleep(250)
  }
  return peak
}

async function onEach(site: Site): Promise<Readonly<Record<string, number>>> {
  const running = await Promise.all(site.servers.map((server) => site.running(server)))
  return Object.fromEntries(site.servers.map((server, at) => [server, running[at]?.length ?? 0]))
}

/**
 * Waits until the rollout has ended, every pool is complete and ready, and the hosts run exactly the
 * instances that the control plane knows.
 */
async function converged(site: Site, number: number): Promise<number> {
  return site.until("all to be as wanted after healing", async () => {
    const [known, app] = [await site.instances(), await site.app()]
    const running = (await Promise.all(site.servers.map((server) => site.running(server)))).flat().sort()
    const pools = Map.groupBy(known, ({ rollout }) => rollout)
    const whole = [...pools.values()].every(
      (pool) => pool.length === size && pool.every(({ state, leaving }) => state === "ready" && !leaving),
    )
    const same = JSON.stringify(running) === JSON.stringify(known.map(({ id }) => id).sort())
    const over = app.rollouts.find((known) => known.number === number)?.phase === "succeeded"
    return whole && same && over ? Date.now() : undefined
  })
}
