// Releases README commits of services that must warm up, with default settings at 20 requests per second, and
// then a release that stays slow. `--only tomcat` and `--releases 1` shorten it.

import { ok } from "node:assert/strict"
import { existsSync } from "node:fs"
import { beforeAll, it } from "vitest"
import { sleep, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { Project } from "../apps/project.ts"
import { clusterForTests } from "../support/for-tests.ts"
import { step } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { type Service, services } from "./services.ts"

const releases = Number(suiteOption("releases") ?? 5)
const cluster = await clusterForTests(0, () => "")

beforeAll(async () => {
  cluster.serve()
  await until("the control plane", () => cluster.call("GET", "/v1/apps"))
})

for (const service of services)
  it.concurrent(`${service.name} is promoted while it warms up, and stopped when it stays slow`, async ({
    skip,
  }) => {
    skip(service.needs !== undefined && !existsSync(service.needs), `${service.needs} is missing`)
    await scenario(service)
  })

async function scenario({ name, run, files, paths, slower }: Service): Promise<void> {
  const [port = 0] = await freePorts(1)
  const project = new Project(name, cluster)
  const pipeline = (more: string): Record<string, string> => ({
    "immunity.yaml": `version: 1\napp: ${name}\n${run}\nregions: [{ name: production, listen: ${port}, size: 2${more} }]\n`,
  })
  project.git("init", "--quiet", "--initial-branch=main")
  // Without a bake, the first release leaves no record of its start; the later ones do.
  project.write({ ...files, ...pipeline(", bake: 0s") })
  const first = project.commit("Create the service")
  await project.immunity("app", "add", ".")
  await step(`${name}, first release`, () => project.expectOutcome(first, "succeeded"))
  let sent = 0
  const traffic = setInterval(() => {
    fetch(`http://127.0.0.1:${port}${paths[sent++ % paths.length]}`)
      .then((response) => response.arrayBuffer())
      .catch(() => undefined)
  }, 50)
  try {
    for (let release = 1; release <= releases; release++) {
      project.write({ ...pipeline(""), README: `Edition ${release}\n` })
      await step(`${name}, README commit ${release}`, () => promote(project))
    }
    project.write(slower)
    await step(`${name}, release that stays slow`, async () => {
      const commit = project.commit("Become slower")
      const stopped = await until(
        "the end of the rollout",
        async () => {
          await sleep(1_000)
          const app = await cluster.plane.app(name)
          return (app.locks.length > 0 || app.regions[0]?.serving?.commit === commit) && app
        },
        30 * 60_000,
      )
      ok(stopped.locks.length > 0, stopped.sentence)
      return stopped.sentence
    })
  } finally {
    clearInterval(traffic)
  }
}

async function promote(project: Project): Promise<string> {
  const warmingUp = new Set<string>()
  const { summary } = await project.follow(project.commit("Edit the README"), ({ look }) => {
    for (const { metric, because } of look?.verdicts ?? [])
      if (because.includes("levels off")) warmingUp.add(metric)
  })
  ok(summary.phase === "succeeded", summary.sentence)
  return `promoted; waited for the warm-up of ${[...warmingUp].join(", ") || "no metric"}`
}
