// Operates generated and published applications under traffic, with the file that `immunity init` writes.
// Options: --only NAME,NAME; --window 1m, or "default" to leave the file unchanged; --verbose for CLI output.
import { existsSync } from "node:fs"
import { parseArgs } from "node:util"
import { noBrowser } from "../support/browser.ts"
import { postgresBin } from "../support/postgres.ts"
import { Database } from "./database.ts"
import { django, python } from "./frameworks/django.ts"
import type { Framework } from "./frameworks/framework.ts"
import { next } from "./frameworks/next.ts"
import { vite } from "./frameworks/vite.ts"
import { runLifecycle } from "./lifecycle.ts"
import { type AgentKind, isRoot, openMachine } from "./machine.ts"
import { releasePackage } from "./package-releases.ts"
import { packages } from "./packages.ts"
import { Project } from "./project.ts"
import { Report } from "./report.ts"

type Case = { readonly name: string; readonly framework: Framework; readonly agent: AgentKind }

const cases: readonly Case[] = [
  { name: "django-sqlite", framework: django("sqlite"), agent: "root" },
  { name: "django-postgres", framework: django("postgres"), agent: "non-root" },
  { name: "django-containers", framework: django("sqlite"), agent: "containers" },
  { name: "vite", framework: vite, agent: "non-root" },
  { name: "nextjs", framework: next, agent: "root" },
]

const { values: options } = parseArgs({
  options: {
    only: { type: "string" },
    window: { type: "string", default: "20s" },
    verbose: { type: "boolean" },
  },
})
const names = [...cases, ...packages].map(({ name }) => name)
const chosen = options.only?.split(",") ?? names
if (chosen.some((name) => !names.includes(name)))
  throw new Error(`--only must list some of ${names.join(", ")}, not "${options.only}"`)
const window = options.window === "default" ? undefined : options.window
const report = new Report()

for (const one of cases.filter(({ name }) => chosen.includes(name))) {
  const missing = missingFor(one)
  if (missing) report.skip(one.name, missing)
  else await report.check(one.name, `total, ${one.agent}`, () => runCase(one))
}
const published = packages.filter(({ name }) => chosen.includes(name))
if (published.length > 0) {
  await using cleanup = new AsyncDisposableStack()
  const { cluster } = await openMachine(isRoot ? "root" : "non-root", cleanup)
  await Promise.all(published.map((one) => releasePackage(one, cluster, window, report)))
}
report.exit()

async function runCase({ name, framework, agent }: Case): Promise<string> {
  await using cleanup = new AsyncDisposableStack()
  const database =
    framework.storage === "postgres" ? await Database.open(postgresBin ?? "", cleanup) : undefined
  const machine = await openMachine(agent, cleanup)
  const project = new Project(name, machine.cluster, options.verbose)
  return await runLifecycle({ framework, project, machine, database }, window, report)
}

function missingFor({ name, framework, agent }: Case): string | undefined {
  if (agent !== "non-root" && !isRoot) return "it needs root"
  if (name.startsWith("django") && !existsSync(python)) return "Django is not installed"
  if (framework.storage === "postgres" && !postgresBin) return "PostgreSQL is not installed"
  return (framework.storage === "static" && noBrowser) || undefined
}
