// Takes real applications from `immunity init` to production and back, with users in Chromium.
// Flags: --only NAME,NAME; --window 1m, or "default" to leave the file unchanged and add a crashing release; --verbose.

import { existsSync } from "node:fs"
import type { Browser } from "playwright-core"
import { afterAll, beforeAll, describe, it } from "vitest"
import { noBrowser, openBrowser } from "../support/browser.ts"
import { inPart } from "../support/part.ts"
import { suiteOption } from "../support/suite-options.ts"
import { isRoot, type Machine, openMachine } from "./machine.ts"
import { applications } from "./ordinary/applications.ts"
import { runScenario } from "./ordinary/scenario.ts"
import { Project } from "./project.ts"

const chosenWindow = suiteOption("window") ?? "30s"
const window = chosenWindow === "default" ? undefined : chosenWindow

describe("an ordinary application", () => {
  const shared = new AsyncDisposableStack()
  let machine: Machine
  let browser: Browser
  beforeAll(async () => {
    machine = await openMachine(isRoot ? "mixed" : "non-root", shared)
    if (!noBrowser) browser = shared.adopt(await openBrowser(), (opened) => opened.close())
  })
  afterAll(() => shared.disposeAsync())

  for (const application of inPart(applications))
    it.concurrent(`${application.name} reaches production with the generated file`, async ({ skip }) => {
      const missing = application.needs.find((file) => !existsSync(file))
      skip(noBrowser !== undefined, noBrowser)
      skip(missing !== undefined, `${missing} is not installed`)
      skip(application.isImage === true && !machine.engine, "containers need root")
      await using cleanup = new AsyncDisposableStack()
      const project = new Project(application.name, machine.cluster, suiteOption("verbose") !== undefined)
      project.engine = machine.engine?.socket
      await runScenario(application, { project, machine, cleanup }, browser, window)
    })
})
