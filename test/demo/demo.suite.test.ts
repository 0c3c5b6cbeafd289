import { spawnSync } from "node:child_process"
import { it } from "vitest"
import { findHaproxy } from "../../src/providers/router/haproxy/program.ts"
import { noBrowser } from "../support/browser.ts"
import { expectDemo } from "./run-demo.ts"

// `test/e2e/demo.slow.test.ts` runs the default demo.
const hasEngine = process.getuid?.() === 0 && spawnSync("podman", ["--version"]).status === 0

it.skipIf(findHaproxy() === undefined)("rolls back errors behind HAProxy", () =>
  expectDemo({
    args: ["--bad", "errors", "--router", "haproxy"],
    ends: { outcome: "rolled-back", locked: true, metric: "error_rate" },
  }),
)

it("rolls back incorrect responses before they reach a user", () =>
  expectDemo({
    args: ["--bad", "wrong"],
    ends: { outcome: "rolled-back", region: "sandbox2", metric: "answers", harmedRequests: 0 },
  }))

it("halts a release whose Buy button does nothing", () =>
  expectDemo({
    args: ["--bad", "button"],
    ends: { outcome: "halted", region: "prod3", metric: "visitors", locked: true },
    prints: /\b0 of \d+ canary visitors reached POST \/checkout \(baseline \d+ of \d+\)/,
  }))

it.skipIf(noBrowser)("halts a release whose form silently stops saving", () =>
  expectDemo({
    args: ["--bad", "form"],
    ends: { outcome: "halted", region: "sandbox1", metric: "exploration", locked: false },
    prints: /"Your review" is not saved/,
  }),
)

it.skipIf(!hasEngine)("replaces a container that has drifted", () =>
  expectDemo({
    args: ["--bad", "drift", "--compute", "docker"],
    ends: { outcome: "replaced", locked: false },
  }),
)

it("replaces a process that has drifted", () =>
  expectDemo({ args: ["--bad", "drift"], ends: { outcome: "replaced", locked: false } }))

it("holds a release whose metrics have no data", () =>
  expectDemo({ args: ["--bad", "blind"], ends: { outcome: "held", locked: false, quarantined: false } }))
