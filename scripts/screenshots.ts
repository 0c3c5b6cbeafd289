// Takes screenshots of every page and state of a real installation, checks each with axe, and checks that the
// CLI and the pages agree on each state: npm run screenshots [-- FOLDER]
import { join } from "node:path"
import { exit } from "../src/lib/exit.ts"
import { slowMinute } from "../src/testing/wait.ts"
import { Scenario } from "../test/dashboard/scenario.ts"
import { flawsOf, noBrowser, openBrowser } from "../test/support/browser.ts"
import { immunity } from "../test/support/run.ts"

const folder = process.argv[2] ?? "test-results/screenshots"
const variants = [
  { variant: "desktop", width: 1280, height: 800, colorScheme: "light" },
  { variant: "dark", width: 1280, height: 800, colorScheme: "dark" },
  { variant: "phone", width: 320, height: 640, colorScheme: "light" },
] as const

if (noBrowser !== undefined) {
  console.error(`SKIPPED: ${noBrowser}`)
  process.exit(exit.skipped)
}
const scenario = await Scenario.open(20)
const { cluster } = scenario
/** HTML by name. It is captured once, so that all variants show the same moment. */
const captured = new Map<string, string>()
const disagreements: string[] = []
try {
  await captureStates()
  scenario.stopLoad()
  const flaws = [...disagreements, ...(await takeScreenshots())]
  for (const flaw of flaws) console.error(flaw)
  console.log(`${captured.size * variants.length} screenshots in ${folder}, ${flaws.length} flaws`)
  process.exitCode = flaws.length > 0 ? exit.broken : 0
} finally {
  await scenario.close()
}

function fetchPage(path: string): Promise<Response> {
  return fetch(cluster.url + path, {
    headers: { accept: "text/html", cookie: `immunity=${cluster.plane.token}` },
  })
}

/** The CLI, the overview and the page of a rollout must give the same name and action. */
async function compareStatus(app: string, rollout: number): Promise<void> {
  const { word, todo } = await cluster.plane.app(app)
  const env = { IMMUNITY_SERVER: cluster.url, IMMUNITY_TOKEN: cluster.plane.token }
  const textOf = async (path: string): Promise<string> =>
    (await (await fetchPage(path)).text()).replaceAll(/<[^>]*>/g, "").replaceAll("&quot;", '"')
  const surfaces = {
    overview: await textOf("/"),
    "rollout page": await textOf(`/a/${app}/r/${rollout}`),
    "immunity status": (await immunity(["status", app], env)).stdout,
    "immunity why": (await immunity(["why", app], env)).stdout,
  }
  for (const [surface, text] of Object.entries(surfaces))
    if (!text.includes(word) || !text.includes(todo))
      disagreements.push(`${surface} lacks "${word}" or "${todo}"`)
  console.log(`compared ${app}#${rollout}: ${word}. ${todo}`)
}

async function capture(paths: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, path] of Object.entries(paths)) {
    const response = await fetchPage(path)
    if (!response.ok && name !== "not-found") throw new Error(`${path} responded with ${response.status}`)
    captured.set(name, await response.text())
    console.log(`captured ${name}`)
    const [, app, rollout] = /^\/a\/(\w+)\/r\/(\d+)$/.exec(path) ?? []
    if (app) await compareStatus(app, Number(rollout))
  }
}

async function captureStates(): Promise<void> {
  await capture({ empty: "/", login: "/login", "not-found": "/a/unknown", "error-codes": "/docs/problems" })
  const [paused] = await Promise.all([scenario.withoutData(), captureGoodRelease()])
  await capture({ "no-data": `/a/billing/r/${paused.number}`, "app-no-data": "/a/billing" })
  const funnel = `/a/lamps/r/${(await scenario.withDeadButton()).number}`
  await capture({ funnel, "suggested-metrics": funnel })
  await capture({ "halted-in-queue": `/a/notes/r/${(await scenario.withDestructiveMigration()).number}` })
  const proposal = `/a/cart/r/${(await scenario.withProposedRollback()).number}`
  await capture({ proposal, "decline-form": proposal, "app-proposal": "/a/cart" })
  const commit = scenario.breakCheckout()
  await scenario.approve(commit)
  const { number } = await scenario.rollout(commit, "rolled-back")
  await capture({ "rolled-back": `/a/shop/r/${number}`, overview: "/" })
  await scenario.breakBuild()
  const changes = [
    { key: "CURRENCY", value: "EUR" },
    { key: "PAYMENT_KEY", value: "example", secret: true },
  ]
  await cluster.call("POST", "/v1/apps/shop/configuration", { changes, reason: "accept euros" })
  const tabs = ["logs", "configuration", "servers", "timeline", "record", "settings"]
  await capture({
    "app-locked": "/a/shop",
    "unlock-form": "/a/shop",
    replay: `/a/shop/r/${number}/replay`,
    evidence: `/e/${(await cluster.plane.rollout(number, "shop")).evidence}`,
    ...Object.fromEntries(tabs.map((tab) => [tab, `/a/shop/${tab}`])),
  })
}

async function captureGoodRelease(): Promise<void> {
  await scenario.launch()
  const commit = scenario.commit("Cache product pages")
  const { number } = await scenario.rollout(commit, "queued")
  const path = `/a/shop/r/${number}`
  await capture({ "awaiting-approval": path })
  await scenario.approve(commit)
  const isInSecondStep = async (): Promise<true | undefined> => {
    const { steps, window } = await cluster.plane.rollout(number, "shop")
    return (steps[1]?.state === "now" && (window?.observed ?? 0) > 0) || undefined
  }
  await cluster.until("the second step", isInSecondStep, 3 * slowMinute)
  await capture({ canary: path })
  await scenario.rollout(commit, "succeeded")
  await capture({ healthy: "/a/shop", succeeded: path })
}

async function takeScreenshots(): Promise<readonly string[]> {
  await using browser = await openBrowser()
  const flaws: string[] = []
  for (const [name, body] of captured) {
    await using page = await browser.newPage()
    page.on("pageerror", (error) => flaws.push(`${name}: ${error.message}`))
    await page.route(`${cluster.url}/`, (route) => route.fulfill({ body, contentType: "text/html" }))
    await page.goto(cluster.url)
    if (name === "unlock-form") await page.locator("summary", { hasText: "Unlock" }).click()
    if (name === "decline-form") await page.locator("summary", { hasText: "Decline" }).click()
    if (name === "suggested-metrics") await page.locator("summary", { hasText: "suggested" }).click()
    if (name === "canary")
      for (const hasText of ["Signals and endpoints", "latency"])
        await page.locator("summary", { hasText }).first().click()
    for (const { variant, colorScheme, ...viewport } of variants) {
      await page.setViewportSize(viewport)
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: join(folder, `${name}-${variant}.png`), fullPage: true })
      flaws.push(...(await flawsOf(page)).map((flaw) => `${name}-${variant}: ${flaw}`))
      if (name === "rolled-back" && variant === "desktop") {
        const last = await page.locator(".card", { hasText: "Incident summary" }).boundingBox()
        const clip = { x: 0, y: 0, ...viewport, ...(last && { height: last.y + last.height + 14 }) }
        await page.screenshot({ path: join(folder, "readme.png"), fullPage: true, clip })
      }
    }
  }
  return flaws
}
