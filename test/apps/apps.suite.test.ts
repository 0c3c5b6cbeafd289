// Operates generated and published applications under traffic, with the file that `immunity init` writes.
// Flags: --only NAME,NAME; --window 1m, or "default" to leave the file unchanged; --verbose for CLI output.

import { existsSync } from "node:fs"
import { afterAll, beforeAll, describe, it } from "vitest"
import { noBrowser } from "../support/browser.ts"
import { inPart } from "../support/part.ts"
import { postgresBin } from "../support/postgres.ts"
import { step } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { Database } from "./database.ts"
import { django, python } from "./frameworks/django.ts"
import type { Framework } from "./frameworks/framework.ts"
import { next } from "./frameworks/next.ts"
import { vite } from "./frameworks/vite.ts"
import { runLifecycle } from "./lifecycle.ts"
import { type AgentKind, isRoot, type Machine, openMachine } from "./machine.ts"
import { releasePackage } from "./package-releases.ts"
import { packages } from "./packages.ts"
import { Project } from "./project.ts"

type Case = { readonly name: string; readonly framework: Framework; readonly agent: AgentKind }

const cases: readonly Case[] = [
  { name: "django-sqlite", framework: django("sqlite"), agent: "root" },
  { name: "django-postgres", framework: django("postgres"), agent: "non-root" },
  { name: "django-containers", framework: django("sqlite"), agent: "containers" },
  { name: "vite", framework: vite, agent: "non-root" },
  { name: "nextjs", framework: next, agent: "root" },
]

const chosenWindow = suiteOption("window") ?? "20s"
const window = chosenWindow === "default" ? undefined : chosenWindow

for (const one of inPart(cases))
  it(`${one.name} goes through every operation with a ${one.agent} agent`, async ({ skip }) => {
    const missing = missingFor(one)
    skip(missing !== undefined, missing)
    await step(`${one.name}, total`, () => runCase(one))
  })

const published = inPart(packages)

if (published.length > 0)
  describe("a published application", () => {
    const cleanup = new AsyncDisposableStack()
    let machine: Machine
    beforeAll(async () => {
      machine = await openMachine(isRoot ? "root" : "non-root", cleanup)
    })
    afterAll(() => cleanup.disposeAsync())

    for (const one of published)
      it.concurrent(`${one.name} has a good release promoted and a bad one rolled back`, ({ skip }) =>
        releasePackage(one, machine.cluster, window, skip))
  })

async function runCase({ name, framework, agent }: Case): Promise<string> {
  await using cleanup = new AsyncDisposableStack()
  const database =
    framework.storage === "postgres" ? await Database.open(postgresBin ?? "", cleanup) : undefined
  const machine = await openMachine(agent, cleanup)
  const project = new Project(name, machine.cluster, suiteOption("verbose") !== undefined)
  return await runLifecycle({ framework, project, machine, database }, window)
}

function missingFor({ name, framework, agent }: Case): string | undefined {
  if (agent !== "non-root" && !isRoot) return "it needs root"
  if (name.startsWith("django") && !existsSync(python)) return "Django is not installed"
  if (framework.storage === "postgres" && !postgresBin) return "PostgreSQL is not installed"
  return (framework.storage === "static" && noBrowser) || undefined
}
