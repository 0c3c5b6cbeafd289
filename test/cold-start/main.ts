// Releases README commits of services that must warm up, with default settings at 20 requests per second, and
// then a release that stays slow. Takes about an hour; `--only tomcat` and `--releases 1` shorten it.
import { ok } from "node:assert/strict"
import { existsSync } from "node:fs"
import { parseArgs } from "node:util"
import { sleep, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { Project } from "../apps/project.ts"
import { print, Report } from "../apps/report.ts"
import { Cluster } from "../support/cluster.ts"
import { type Service, services } from "./services.ts"

const { values: options } = parseArgs({
  options: { only: { type: "string" }, releases: { type: "string", default: "5" } },
})
const chosen = services.filter(({ name }) => (options.only ?? name) === name)
if (chosen.length === 0)
  throw new Error(`--only must be one of ${services.map(({ name }) => name)}, not "${options.only}"`)
const report = new Report()

const cluster = await Cluster.open(0, () => "")
try {
  cluster.serve()
  await until("the control plane", () => cluster.ask("GET", "/v1/apps"))
  const ports = await freePorts(chosen.length)
  await Promise.all(chosen.map((service, i) => scenario(service, ports[i] ?? 0)))
} finally {
  for (const left of await cluster.close()) print(`left behind: ${left}`)
}
report.exit()

async function scenario({ name, run, files, paths, slower, needs }: Service, port: number): Promise<void> {
  if (needs && !existsSync(needs)) return report.skip(name, `${needs} is missing`)
  const project = new Project(name, cluster)
  const pipeline = (more: string): Record<string, string> => ({
    "immunity.yaml": `version: 1\napp: ${name}\n${run}\nregions: [{ name: production, listen: ${port}, size: 2${more} }]\n`,
  })
  project.git("init", "--quiet", "--initial-branch=main")
  // Without a bake, the first release leaves no record of its start; the later ones do.
  project.write({ ...files, ...pipeline(", bake: 0s") })
  const first = project.commit("Create the service")
  await project.immunity("app", "add", ".")
  if (!(await report.check(name, "first release", () => project.expectOutcome(first, "succeeded")))) return
  let sent = 0
  const traffic = setInterval(() => {
    fetch(`http://127.0.0.1:${port}${paths[sent++ % paths.length]}`)
      .then((response) => response.arrayBuffer())
      .catch(() => undefined)
  }, 50)
  try {
    for (let release = 1; release <= Number(options.releases); release++) {
      project.write({ ...pipeline(""), README: `Edition ${release}\n` })
      if (!(await report.check(name, `README commit ${release}`, () => promote(project)))) return
    }
    project.write(slower)
    await report.check(name, "release that stays slow", async () => {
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
