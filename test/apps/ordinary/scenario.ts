import { deepEqual, equal, match, ok } from "node:assert/strict"
import { randomUUID } from "node:crypto"
import type { Browser, Page, Request } from "playwright-core"
import { longestGap } from "../../../src/core/state/pause.ts"
import { sleep, slowMinute, until } from "../../../src/testing/wait.ts"
import { progress, step } from "../../support/steps.ts"
import { request, Traffic } from "../traffic.ts"
import type { Application, Setup, Visitor } from "./application.ts"
import { expectHarmlessRehearsal } from "./rehearsal.ts"

const requestsPerSecond = 5
const userCount = 2

/**
 * Chromium aborts its requests whenever a container adds a network interface to the machine. The action is then
 * repeated, or yields `instead` if it must not happen twice.
 */
const despiteNetworkChanges =
  <T>(action: (page: Page) => Promise<T>, instead?: T) =>
  async (page: Page): Promise<T> => {
    let isAborted = false
    const onFailure = (failed: Request): void => {
      isAborted ||= failed.failure()?.errorText === "net::ERR_NETWORK_CHANGED"
    }
    page.on("requestfailed", onFailure)
    const [result] = await Promise.allSettled([action(page)])
    page.off("requestfailed", onFailure)
    if (isAborted) return sleep(1_000).then(() => instead ?? despiteNetworkChanges(action)(page))
    if (result.status === "rejected") throw result.reason
    return result.value
  }

/** Signed-in users, and the writes that the application acknowledged to them. */
class Users {
  readonly writes: string[] = []
  readonly #application: Visitor
  readonly #pages: readonly Page[]
  readonly #signIns = new Map<Page, number>()

  constructor(application: Visitor, pages: readonly Page[]) {
    this.#application = {
      signIn: despiteNetworkChanges(application.signIn),
      isSignedIn: despiteNetworkChanges(application.isSignedIn),
      read: despiteNetworkChanges(application.read),
      write: (page, text) => despiteNetworkChanges(() => application.write(page, text), false)(page),
    }
    this.#pages = pages
  }

  /** Between rollouts, every request keeps its session. Returns the most sign-ins of one user since the last call. */
  async expectStableSessions(): Promise<number> {
    const { isSignedIn, read } = this.#application
    for (const page of this.#pages) {
      if (page.url() === "about:blank" || !(await isSignedIn(page))) await this.#signIn(page)
      for (let i = 0; i < 6; i++) ok(await isSignedIn(page), "a session was lost between rollouts")
      ok((await this.#write(page)) || (await this.#write(page)), "no write was acknowledged")
      const stored = await read(page)
      deepEqual(
        this.writes.filter((text) => !stored.includes(text)),
        [],
        "acknowledged writes are lost",
      )
    }
    const signIns = Math.max(0, ...this.#signIns.values())
    this.#signIns.clear()
    return signIns
  }

  async writeDuring(rollout: Promise<unknown>, pauseMs: number): Promise<void> {
    let isOver = false
    const ended = rollout.catch(() => undefined).then(() => (isOver = true))
    while (!isOver) {
      for (const page of this.#pages)
        await ((await this.#application.isSignedIn(page)) ? this.#write(page) : this.#signIn(page))
      await Promise.race([sleep(pauseMs), ended])
    }
  }

  async #signIn(page: Page): Promise<void> {
    await this.#application.signIn(page)
    this.#signIns.set(page, (this.#signIns.get(page) ?? 0) + 1)
  }

  async #write(page: Page): Promise<boolean> {
    const text = `note-${randomUUID().slice(0, 8)}`
    const isAcknowledged = await this.#application.write(page, text)
    if (isAcknowledged) this.writes.push(text)
    return isAcknowledged
  }
}

/** Takes an application from `immunity init` through a good release, a bad one and a rollback. */
export async function runScenario(
  application: Application,
  setup: Setup,
  browser: Browser,
  window: string | undefined,
): Promise<void> {
  const { project, machine, cleanup } = setup
  const { name, paths, versionFile } = application
  const command = (words: string, ...args: readonly string[]): Promise<string> =>
    project.immunity(...words.split(" "), name, ...args, "--reason", "acceptance test", "--yes")
  const check = (title: string, run: () => Promise<string>): Promise<void> =>
    step(`${name}, ${title}`, run).catch(async (error: unknown) => {
      for (const words of ["why", "logs"])
        progress((await project.immunity(words, name).catch(String)).slice(-3_000))
      throw error
    })
  const expectVersion = async (version: number): Promise<void> => {
    // After a rollback with `strategy: recreate`, the router holds the request until the previous release has started.
    const signal = AbortSignal.timeout(longestGap)
    match((await request(`${project.url}${paths[0]}`, { signal })).text, new RegExp(`version-${version}`))
  }

  const configuration = await application.generate(setup)
  await step(`${name}, init`, async () => {
    const [verdict = ""] = /This file .*/.exec(await project.init(window)) ?? []
    match(verdict, /This file works/)
    return verdict
  })
  let first = ""
  await check("first release", async () => {
    await project.immunity("app", "add", ".")
    if (configuration)
      await command("config set", ...Object.entries(configuration).map((pair) => pair.join("=")))
    first = project.commit("Add immunity.yaml")
    return project.expectOutcome(first, "succeeded")
  })
  const openPage = async (): Promise<Page> => {
    const context = cleanup.adopt(
      await browser.newContext({
        baseURL: project.url,
        viewport: { width: 800, height: 600 },
        reducedMotion: "reduce",
      }),
      (opened) => opened.close(),
    )
    context.setDefaultTimeout(90_000)
    return context.newPage()
  }
  const users = new Users(application, await Promise.all(Array.from({ length: userCount }, openPage)))
  await check("sign-in and write", async () => {
    await application.install?.(await openPage())
    await expectVersion(1)
    await users.expectStableSessions()
    return `${users.writes.length} writes`
  })

  const traffic = new Traffic(project.url, paths, false, requestsPerSecond)
  cleanup.defer(() => traffic.stop())
  const measured = (title: string, mayFail: boolean, run: () => Promise<string>): Promise<void> =>
    check(title, async () => {
      const [requests, failures] = [traffic.requests, traffic.failures.length]
      const outcome = await run()
      await traffic.settle()
      const tolerated = mayFail ? traffic.failures.length : failures
      const signIns = await users.expectStableSessions()
      ok(signIns <= 1, `a user lost the session ${signIns} times in one rollout`)
      deepEqual(traffic.failures.slice(tolerated), [])
      return `${traffic.failures.length - failures} of ${traffic.requests - requests} requests failed, ${users.writes.length} writes kept, at most ${signIns} new sign-ins a user. ${outcome}`
    })
  await measured("good release", false, async () => {
    project.replace(versionFile, "version-1", "version-2")
    const commit = project.commit("Change the version")
    const isRehearsed = project.read("immunity.yaml").includes("rehearse: true")
    if (isRehearsed) await expectHarmlessRehearsal(application, setup, commit)
    const rollout = project.expectOutcome(commit, "succeeded")
    await users.writeDuring(rollout, window === undefined ? 60_000 : 10_000)
    const outcome = await rollout
    if (isRehearsed) match(outcome, /rehearsed requests/)
    await expectVersion(2)
    return outcome
  })
  await measured("bad release", true, async () => {
    application.addBug(project)
    const { summary } = await project.follow(project.commit("Add a bug"))
    match(summary.phase, /^(rolled-back|failed)$/, summary.sentence)
    if ((await machine.cluster.plane.app(name)).locks.length > 0) await command("lock release")
    await expectVersion(2)
    return summary.sentence
  })
  const { addCrash } = application
  // Three rounds take six minutes, however short the window is.
  if (addCrash && window === undefined)
    await measured("crashing release", true, async () => {
      project.git("revert", "--no-commit", "HEAD")
      project.replace(versionFile, "version-2", "version-3")
      addCrash(project)
      const commit = project.commit("Add a crash")
      const lock = await until(
        "the rollback",
        async () => {
          const { locks, regions } = await machine.cluster.plane.app(name)
          const production = regions.at(-1)
          return !production?.active && production?.serving?.commit !== commit && locks[0]
        },
        5 * slowMinute,
      )
      match(lock.because, /crashed/)
      await expectVersion(2)
      await command("lock release")
      return lock.because
    })
  await measured("rollback", false, async () => {
    const output = await command("rollback", "--to", first)
    await expectVersion(1)
    return output.trim().split("\n").at(-1) ?? ""
  })
  equal(
    (await project.instances()).filter(({ modified }) => modified.length > 0).length,
    0,
    "an instance has drifted",
  )
}
