// Releases the shops of `shops/` while Chromium uses them; `--only cached-shop` runs one. With
// `--skew-protection none`, the run must fail.

import type { Browser } from "playwright-core"
import { afterAll, beforeAll, describe, it } from "vitest"
import { until } from "../../src/testing/wait.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"
import { clusterForTests } from "../support/for-tests.ts"
import { suiteOption } from "../support/suite-options.ts"
import { shopScenario, shops } from "./shops/scenario.ts"

const skewProtection = suiteOption("skew-protection")
const settings = skewProtection ? `skewProtection: ${skewProtection}\n` : ""
const cluster = await clusterForTests(0, () => "")
let browser: Browser

describe.skipIf(noBrowser !== undefined)("no page breaks in Chromium", () => {
  beforeAll(async () => {
    browser = await openBrowser()
    cluster.serve()
    await until("the control plane", () => cluster.call("GET", "/v1/apps"))
  })
  afterAll(() => browser.close())

  for (const shop of shops)
    it(`while ${shop.name} has a release, a rollback and a security fix`, () =>
      shopScenario(shop, { cluster, browser }, settings))
})
