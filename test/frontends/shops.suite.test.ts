// Releases the shops of `shops/` while Chromium uses them; `--only cached-shop` runs one. With
// `--skew-protection none`, the run must fail.

import { describe, it } from "vitest"
import { noBrowser } from "../support/browser.ts"
import { clusterForTests } from "../support/for-tests.ts"
import { suiteOption } from "../support/suite-options.ts"
import { serveWithBrowser } from "./serve-with-browser.ts"
import { shopScenario, shops } from "./shops/scenario.ts"

const skewProtection = suiteOption("skew-protection")
const settings = skewProtection ? `skewProtection: ${skewProtection}\n` : ""
const cluster = await clusterForTests(0, () => "")
const browser = serveWithBrowser(cluster)

describe.skipIf(noBrowser !== undefined)("no page breaks in Chromium", () => {
  for (const shop of shops)
    it(`while ${shop.name} has a release, a rollback and a security fix`, () =>
      shopScenario(shop, { cluster, browser: browser() }, settings))
})
