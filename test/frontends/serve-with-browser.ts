import type { Browser } from "playwright-core"
import { afterAll, beforeAll } from "vitest"
import { until } from "../../src/testing/wait.ts"
import { openBrowser } from "../support/browser.ts"
import type { Cluster } from "../support/cluster.ts"

/** Starts the control plane and Chromium before the tests of a file, in which the result returns the browser. */
export function serveWithBrowser(cluster: Cluster): () => Browser {
  let browser: Browser
  beforeAll(async () => {
    browser = await openBrowser()
    cluster.serve()
    await until("the control plane", () => cluster.call("GET", "/v1/apps"))
  })
  afterAll(() => browser?.close())
  return () => browser
}
