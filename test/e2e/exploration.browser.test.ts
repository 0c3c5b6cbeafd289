import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import type { Page } from "playwright-core"
import { describe, expect, it, onTestFinished } from "vitest"
import type { ExplorationDetails } from "../../src/api/contract/views.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { flawsOf, noBrowser, openBrowser } from "../support/browser.ts"
import { clusterForTests, commandLineOf, smallPapi, stopAtFirstFailure } from "../support/for-tests.ts"

const cluster = await clusterForTests(1, ([port]) =>
  smallPapi(`explore: { steps: 20 }
regions:
  - { name: production, listen: ${port}, compare: none, bake: 0s }
`),
)
const notes = readFileSync("test/support/notes-app.js", "utf8")
const commit = (subject: string, variant: string): string =>
  cluster.commit(subject, "none", { "server.js": notes.replace('process.env.VARIANT ?? ""', `"${variant}"`) })

const compare = (...args: string[]) =>
  new Promise<{ code: unknown; stdout: string; stderr: string }>((done) =>
    execFile(
      process.execPath,
      [resolve("dist/src/main.js"), "compare", ...args],
      { cwd: cluster.repository },
      (error, stdout, stderr) => done({ code: error?.code ?? 0, stdout, stderr }),
    ),
  )

/** Checks that a report shows the finding with screenshots, and the application's markup as text. */
async function expectReport(url: string): Promise<Page> {
  const browser = await openBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  await page.goto(url)
  const text = await page.locator(".exploration").innerText()
  expect(text).toMatch(/Value not saved On \/notes\/new.*Open \/notes\/new/s)
  expect(text).toContain('<img src=x onerror="document.title=1"><script>')
  expect(await page.locator('.exploration :is(script, img[src="x"])').count()).toBe(0)
  const image = page.getByAltText("After: /notes/new")
  await image.scrollIntoViewIfNeeded()
  await expect.poll(() => image.evaluate((one) => Reflect.get(one, "naturalWidth"))).toBe(1_280)
  expect(await flawsOf(page)).toEqual([])
  return page
}

describe.skipIf(noBrowser)("a form that silently stops saving", () => {
  stopAtFirstFailure()
  let broken = ""

  it("halts its release before it has an instance, and is shown on the rollout's page", async () => {
    cluster.serve()
    const first = commit("Keep notes", "")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    expect((await cluster.rollout(1)).exploration?.sentence).toMatch(
      /^not explored, because there is no previous/,
    )

    broken = commit("Tidy the notes", "unsaved,markup")
    const { summary, timeline } = await cluster.until(
      "the end of the exploration",
      async () => {
        const view = await cluster.rollout(2)
        return view.summary.word === "Exploring" ? undefined : view
      },
      4 * slowMinute,
    )
    expect(summary).toMatchObject({
      word: "Halted",
      sentence: expect.stringContaining('"Title" is not saved'),
    })
    expect(timeline.map(({ type }) => type)).not.toContain("instance-requested")
    const { report } = await cluster.call<ExplorationDetails>("GET", "/v1/apps/papi/rollouts/2/exploration")
    expect(report?.findings.map(({ entry }) => entry)).toEqual(["explore unsaved /notes/new"])
    await expectReport(`${cluster.url}/a/papi/r/2`)
    expect((await fetch(`${cluster.url}/v1/apps/papi/rollouts/2/screenshot?name=../../token`)).status).toBe(
      404,
    )
  })

  it("is deployed once an operator accepts it", async () => {
    await commandLineOf(cluster)(
      "responses",
      "accept",
      "papi#2",
      "explore unsaved /notes/new",
      "--reason",
      "intended",
      "--yes",
    )
    expect(await cluster.climb(broken, "succeeded")).toBe("succeeded")
  })

  it("is found by immunity compare, which writes a report that needs no other file", async () => {
    const file = join(cluster.dir, "report.html")
    const { code, stdout } = await compare("--report", file)
    expect([code, stdout]).toEqual([5, expect.stringContaining("Value not saved: on /notes/new")])
    await expectReport(pathToFileURL(file).href)
  })

  it("is a finding of immunity compare if only the new commit fails to start", async () => {
    const crashing = cluster.commit("Crash", "none", { "server.js": 'throw new Error("no such table")' })
    const report = ["--report", join(cluster.dir, "report.html")]
    expect(await compare(broken, crashing, ...report)).toMatchObject({
      code: 5,
      stdout: expect.stringMatching(/^Failed start: the new release exited.*no such table/),
    })
    expect((await compare(crashing, broken, ...report)).code).toBe(7)
  })

  it.each([
    [["no-such-branch"], '"no-such-branch" is no commit'],
    [["--report", "/missing/report.html"], "--report /missing/report.html cannot be written"],
    [["--config", "missing.yaml"], "--config missing.yaml is not a file"],
  ])("is not looked for with %j", async (args, message) => {
    expect(await compare(...args)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) })
  })
})
