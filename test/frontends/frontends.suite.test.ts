// Releases Vite and Next.js applications while Chromium uses them; `--only vite-shop` runs one. `--window 30s`
// shortens them. With `--skew-protection none`, the run must fail.

import { deepEqual, equal, ok } from "node:assert/strict"
import { describe, it } from "vitest"
import type { RolloutView } from "../../src/api/contract/views.ts"
import { sleep } from "../../src/testing/wait.ts"
import { noBrowser } from "../support/browser.ts"
import { clusterForTests } from "../support/for-tests.ts"
import { inPart } from "../support/part.ts"
import { progress, step } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { frontends, thrownMessage } from "./frontends.ts"
import { serveWithBrowser } from "./serve-with-browser.ts"
import { Site } from "./site.ts"
import { Tab } from "./tab.ts"

/** The version that a new visitor saw, or the error. */
type Load = { readonly version?: string; readonly error?: string }

/** The window is fixed, so that it does not end as soon as the evidence suffices. */
const options = { window: suiteOption("window") ?? "2m", skewProtection: suiteOption("skew-protection") }
const minLoads = suiteOption("window") === undefined ? 200 : 20
const cluster = await clusterForTests(0, () => "")
const browser = serveWithBrowser(cluster)

describe.skipIf(noBrowser !== undefined)("no page breaks in Chromium", () => {
  for (const frontend of inPart(frontends))
    it.concurrent(`while ${frontend.name} has a good release and one that throws`, () =>
      scenario(new Site(frontend, cluster)))
})

async function scenario(site: Site): Promise<void> {
  const { interactions } = site.frontend
  await step(`${site.name}, first release`, async () =>
    succeeded(await site.follow(await site.create({ version: "v1" }, options))),
  )
  const shared = await browser().newContext()
  const [alone, besideNewTab] = [await Tab.open(await browser().newContext()), await Tab.open(shared)]
  for (const tab of [alone, besideNewTab]) await tab.load(site.url)

  const loads: Load[] = []
  await step(`${site.name}, good release`, async () => succeeded(await releaseUnderLoad(site, loads)))
  await step(`${site.name}, page loads while traffic was split`, async () => {
    const broken = loads.flatMap(({ error }) => error ?? [])
    const [v1 = 0, v2 = 0] = ["v1", "v2"].map((one) => loads.filter(({ version }) => version === one).length)
    const summary = `${broken.length} of ${loads.length} broken (${v1} on v1, ${v2} on v2)`
    ok(broken.length === 0, `${summary}: ${broken[0]}`)
    ok(loads.length >= minLoads && Math.min(v1, v2) >= minLoads / 10, `too few loads: ${summary}`)
    return summary
  })
  await step(`${site.name}, old tab`, async () => {
    const versions = await alone.use(interactions)
    // The tab was idle during the rollout, so it has no cookie: only its chunks and actions come from v1.
    const fromOwnRelease = versions.filter((_, i) => interactions[i] !== "navigate")
    deepEqual(new Set(fromOwnRelease), new Set(["v1"]))
    equal(await alone.load(site.url), "v2")
    return `${interactions.map((name, i) => `${name} on ${versions[i]}`).join(", ")}; v2 after a reload`
  })
  await step(`${site.name}, old tab beside a new tab`, async () => {
    equal(await (await Tab.open(shared)).load(site.url), "v2")
    const versions = await besideNewTab.use(interactions)
    return interactions.map((name, i) => `${name} on ${versions[i]}`).join(", ")
  })
  await step(`${site.name}, bundle that throws`, async () => {
    const { summary } = await site.follow(site.release({ version: "v3", throws: true }))
    ok(summary.region === "sandbox" && summary.sentence.includes(thrownMessage), summary.sentence)
    deepEqual(await visit(site), { version: "v2" })
    return summary.sentence
  })
}

/** Visits throughout the release. Records every broken load, and the others only while traffic is split. */
async function releaseUnderLoad(site: Site, loads: Load[]): Promise<RolloutView> {
  let [isSplit, isDone, lastState] = [false, false, ""]
  const visitors = [1, 2].map(async (): Promise<void> => {
    while (!isDone) {
      const timeout = sleep(90_000).then((): Load => ({ error: "the browser did not respond" }))
      const [load] = await Promise.all([
        Promise.race([visit(site), timeout]),
        sleep(isSplit ? 4_000 : 15_000),
      ])
      if (isSplit || load.error !== undefined) loads.push(load)
    }
  })
  // A slow machine loads fewer pages within the window, so the rollout may not advance before there are enough.
  const keepSplit = async (): Promise<void> => {
    while (!isSplit && !isDone) await sleep(200)
    await site.immunity("pause", site.name, "--reason", "too few page loads", "--yes")
    while (loads.length < minLoads && !isDone) await sleep(200)
    await site.immunity("resume", site.name, "--reason", "enough page loads", "--yes")
  }
  const helpers = Promise.all([...visitors, keepSplit()])
  try {
    const view = await site.follow(site.release({ version: "v2" }), (update) => {
      const { region, phase, weight } = update.summary
      isSplit = region === "production" && weight > 0 && weight < 100
      const state = `${region} ${phase} at ${weight}%, ${update.window?.extensions ?? 0} extensions`
      if (state === lastState) return
      lastState = state
      progress(`${site.frontend.name}: ${state}`)
      if (phase === "holding" || update.window?.extensions) printVerdicts(site, update)
    })
    printVerdicts(site, view)
    return view
  } finally {
    isDone = true
    await helpers
  }
}

/** A new visitor loads the page and uses every feature, all of which must come from one release. */
async function visit({ url, frontend }: Site): Promise<Load> {
  const context = await browser().newContext()
  try {
    const tab = await Tab.open(context)
    const version = await tab.load(url)
    const seen = await tab.use(frontend.interactions)
    return seen.every((one) => one === version) ? { version } : { error: `a ${version} page showed ${seen}` }
  } catch (error) {
    return { error: String(error) }
  } finally {
    // Closing has no timeout of its own.
    await Promise.race([context.close().catch(() => undefined), sleep(5_000)])
  }
}

function printVerdicts({ frontend }: Site, { look }: RolloutView): void {
  for (const { metric, kind, because } of look?.verdicts ?? [])
    progress(`${frontend.name}: ${metric} ${kind}: ${because}`)
}

function succeeded({ summary }: RolloutView): string {
  ok(summary.phase === "succeeded", summary.sentence)
  return summary.sentence
}
