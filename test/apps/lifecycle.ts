import { equal, ok } from "node:assert/strict"
import { sleep } from "../../src/testing/wait.ts"
import { progress, step } from "../support/steps.ts"
import { Operator, type Setup } from "./operator.ts"
import { request, Traffic } from "./traffic.ts"

type Step = {
  readonly title: string
  readonly run: () => Promise<string>
  readonly mayFailRequests?: boolean
}

/** Takes an application through all operations under traffic. Returns the totals; throws if a step fails. */
export async function runLifecycle(setup: Setup, window: string | undefined): Promise<string> {
  const { framework, project } = setup
  const operator = new Operator(setup)
  const hasWrites = framework.storage !== "static"
  const output = (command: string): Promise<string> => project.immunity(command, project.name).catch(String)
  const check = (title: string, run: Step["run"]): Promise<void> =>
    step(`${project.name}, ${title}`, run).catch(async (error: unknown) => {
      progress(`${await output("status")}\n${(await output("logs")).slice(-4_000)}`)
      throw error
    })
  await check("first release", async () => {
    const outcome = await operator.firstRelease(window)
    await framework.verify(project, operator.expected)
    return outcome
  })
  const steps: readonly Step[] = [
    { title: "good release", run: () => operator.goodRelease() },
    // The browser check must stop a broken static site before it receives traffic.
    { title: "bad release", run: () => operator.badRelease(), mayFailRequests: hasWrites },
    { title: "secret rotation", run: () => operator.rotateSecret() },
    { title: "scale up", run: () => operator.scale(4, 2) },
    { title: "scale down", run: () => operator.scale(2, 1) },
    { title: "rollback by two releases", run: () => operator.rollBack() },
    { title: "reboot", run: () => operator.reboot(), mayFailRequests: true },
  ]
  const traffic = new Traffic(project.url, framework.paths, hasWrites)
  try {
    for (const { title, run, mayFailRequests } of steps)
      await check(title, async () => {
        const [requests, failures] = [traffic.requests, traffic.failures.length]
        const outcome = await run()
        await traffic.settle()
        const tolerated = mayFailRequests ? traffic.failures.length : failures
        await Promise.all([framework.verify(project, operator.expected), sleep(3_000)])
        if (hasWrites) await verifyWrites(project.url, [...traffic.writes])
        await traffic.settle()
        const unexpected = traffic.failures.slice(tolerated)
        ok(
          unexpected.length === 0,
          `${unexpected.length} requests failed:\n${unexpected.slice(0, 5).join("\n")}`,
        )
        return `${traffic.failures.length - failures} of ${traffic.requests - requests} requests failed. ${outcome}`
      })
  } finally {
    await traffic.stop()
  }
  if (hasWrites) await verifyWrites(project.url, traffic.writes)
  return `${traffic.requests} requests, ${traffic.failures.length} failed, ${traffic.writes.length} acknowledged writes`
}

async function verifyWrites(url: string, acknowledged: readonly string[]): Promise<void> {
  ok(acknowledged.length > 0, "no write was acknowledged")
  const rows = JSON.parse((await request(`${url}/notes`)).text) as readonly string[]
  const stored = new Set(rows)
  const lost = acknowledged.filter((name) => !stored.has(name))
  ok(lost.length === 0, `${lost.length} acknowledged writes are lost, starting with ${lost[0]}`)
  equal(rows.length, stored.size, "a write was applied twice")
}
