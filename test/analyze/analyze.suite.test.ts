// Runs the commands of docs/start/analyze.md with shorter durations. The tests build on each other.

import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, it } from "vitest"
import type { RecordView } from "../../src/api/contract/record-view.ts"
import { exit } from "../../src/lib/exit.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { stepsOf } from "../guide/read-page.ts"
import { fetchedPrograms } from "../support/fetched.ts"
import { progress } from "../support/steps.ts"
import { connection } from "./connection.ts"
import { openSite, type Ran } from "./site.ts"

const traefik = join(fetchedPrograms("traefik", "IMMUNITY_TRAEFIK"), "traefik")
const isInstalled = existsSync(traefik) && !spawnSync("prometheus", ["--version"]).error
const pace = "--interval 2s --delay 2s"
const [live = "", past = "", , protect = "", ciStep = "", unlock = ""] = stepsOf(
  readFileSync("docs/start/analyze.md", "utf8"),
).map(({ commands }) => commands.trim().replace("--for 5m", `--for 20s ${pace}`))
describe.skipIf(!isInstalled)("analysis of Traefik's metrics in Prometheus", () => {
  let site: Awaited<ReturnType<typeof openSite>>
  beforeAll(async () => {
    site = await openSite(traefik)
  })
  afterAll(() => site.close())

  async function run(code: number, command: string, env?: NodeJS.ProcessEnv): Promise<Ran> {
    const ran = await site.sh(command, env)
    assert.equal(ran.code, code, `${command}\n${ran.stderr}${ran.stdout}`)
    return ran
  }

  const newest = async () => (await site.plane.app("shop")).external?.analyses[0]
  const iso = (at: number): string => new Date(at).toISOString()
  const rerun = (code: number, from: number, more = ""): Promise<Ran> =>
    run(code, `${past.replace('--to "$END"', "--for 20s")} ${pace} ${more}`, { START: iso(from) })
  let startedAt = 0

  it("a good release passes, and its past range gives the same result", async () => {
    await until("the first scrapes", async () => {
      const response = await fetch(
        `${site.env.PROMETHEUS}/api/v1/query?query=traefik_service_requests_total`,
        {
          headers: { authorization: `Basic ${btoa(site.env.IMMUNITY_METRICS_KEY)}` },
        },
      )
      return (await response.text()).includes("canary@file")
    })
    const { stdout, stderr } = await run(exit.ok, live)
    progress(stderr + stdout)
    const [, START = "", END] = /Analyzing (\S+) to (\S+)/.exec(stderr) ?? []
    startedAt = Date.parse(START)
    assert.equal((await run(exit.ok, `${past} ${pace}`, { START, END })).stdout, stdout)
  })

  it("a bad release fails, and its past range gives the same result", async () => {
    await run(0, "./deploy.sh canary bad-3")
    const { stdout } = await run(exit.badEnd, `${live} --json`)
    assert.equal((await rerun(exit.badEnd, JSON.parse(stdout).from, "--json")).stdout, stdout)
  })

  it("a wrong selector lists the labels, and missing credentials are reported", async () => {
    assert.match(
      (await run(exit.noData, live.replace("canary@", "typo@"))).stdout,
      /service=VERSION: canary@file, stable@file/,
    )
    assert.match((await run(exit.noData, live, { IMMUNITY_METRICS_KEY: "" })).stdout, /HTTP 401/)
  })

  for (const [preset, version, code, expected] of [
    ["otel", "broken", exit.badEnd, /GET \/cart: .* returned 404/],
    ["ingress-nginx", "broken", exit.badEnd, /GET \/cart: .* returned 404/],
    ["istio", "slow", exit.badEnd, /Failed: latency/],
    ["otel", "quiet", exit.undecided, /Inconclusive/],
  ] as const)
    it(`the ${preset} preset recognizes a ${version} canary`, async () => {
      assert.match(
        (
          await rerun(
            code,
            startedAt,
            `--preset ${preset} --canary version=${version} --baseline version=old`,
          )
        ).stdout,
        expected,
      )
    })

  it.each([
    ["hashes", { "canary-hash": "good", "stable-hash": "old", canary: "version=", baseline: "version=" }],
    ["a proxy's selectors", { canary: "service=canary@file", baseline: "service=stable@file" }],
  ])("the command of the AnalysisTemplate passes a good release with %s", async (_, given) => {
    const { args: declared, metrics } = connection("argo-rollouts").spec
    const values: Record<string, string> = {
      ...Object.fromEntries(declared.map(({ name, value }: Record<string, string>) => [name, value])),
      ...given,
      prometheus: "$PROMETHEUS",
    }
    const args: string = metrics[0].provider.job.spec.template.spec.containers[0].args.join(" ")
    await run(
      exit.ok,
      `immunity ${args.replaceAll(/\{\{args\.(.+?)\}\}/g, (_, name) => values[name] ?? "")} --from ${iso(startedAt - 60_000)} --for 20s ${pace}`,
    )
  })

  it("a server that is killed during an analysis loses nothing, and its hook rolls back", async () => {
    site.plane.start()
    await until("the server", () => site.plane.call("GET", "/v1/apps"))
    // The warm-up skips the errors that replacing the process causes.
    await run(0, `${protect} --warmup 2s`)
    const step = site.sh(ciStep, { VERSION: "bad-4" })
    const before = await until("an interval", async () =>
      (await site.plane.app("shop")).external?.analyses.find(({ intervals }) => intervals > 0),
    )
    await site.plane.end("SIGKILL")
    assert.equal(before.outcome, undefined)
    await sleep(3_000)
    site.plane.start()
    const { code, stdout, stderr } = await step
    progress(stderr + stdout)
    assert.equal(code, exit.badEnd)
    assert.equal((await rerun(exit.badEnd, before.from)).stdout, stdout)
    assert.equal(site.received.filter((call) => /^\/rollback .*"commit":"bad-4"/.test(call)).length, 1)
    for (let i = 0; i < 20; i++) assert.equal(await (await fetch(site.url)).text(), "v1")
    await until("the notification", async () =>
      site.received.some((call) => /^\/slack .*Rolled back bad-4/.test(call)),
    )
    assert.match(
      await (await fetch(`${site.plane.url}/a/shop/r/1`)).text(),
      /#1 bad-4.*Rolled back bad-4.*error_rate over time/s,
    )
    for (const tab of ["record", "timeline", "settings", "logs", "configuration", "servers"])
      assert.equal((await fetch(`${site.plane.url}/a/shop/${tab}`)).status, 200, tab)
  })

  it("the next deployment is refused until the lock is released", async () => {
    await run(exit.refused, ciStep, { VERSION: "v5" })
    assert.equal((await site.sh("cat canary.ready")).stdout, "v1")
    await run(0, unlock)
    await run(exit.ok, ciStep, { VERSION: "v5" })
    const { decisions } = await site.plane.call<RecordView>("GET", "/v1/apps/shop/record")
    assert.deepEqual(
      decisions.map(({ action, right }) => `${action} ${right}`),
      ["advance true", "rollback true"],
    )
  })

  it("Flagger's webhooks hold a failed release in manual mode, then request its rollback", async () => {
    await run(
      0,
      `immunity app protect shop --prometheus $PROMETHEUS --key prometheus --preset istio --mode manual ${pace}`,
    )
    const call = async (path: string, checksum: string): Promise<boolean> => {
      const { status } = await fetch(`${site.plane.url}${path}`, {
        method: "POST",
        headers: {
          "content-type": "application/json",
          authorization: `Basic ${btoa(`flagger:${site.plane.token}`)}`,
        },
        body: JSON.stringify({
          name: "shop",
          namespace: "shop",
          phase: "Progressing",
          checksum,
          metadata: { canary: "version=slow", baseline: "version=old" },
        }),
      })
      assert.ok([200, 409].includes(status), `${path}: ${status}`)
      return status === 200
    }
    const approving = async (checksum = "85d557f47b"): Promise<string> => {
      const types: string[] = []
      for (const { type, url } of connection("flagger").spec.analysis.webhooks)
        if (await call(new URL(url).pathname, checksum)) types.push(type)
      return types.join(" ")
    }
    assert.equal(await approving(), "confirm-rollout pre-rollout rollout confirm-traffic-increase")
    await until("the result", async () => (await newest())?.outcome)
    assert.equal(await approving(), "pre-rollout rollout")
    // A fix that is pushed now skips confirm-rollout, and must wait at weight 0 without a failed check.
    assert.equal(await approving("fix"), "pre-rollout")
    assert.equal((await newest())?.release, "85d557f47b")
    await run(0, "immunity analysis rollback shop --reason slow --yes")
    assert.equal(await approving(), "pre-rollout rollback")
    await run(0, unlock)
    assert.equal(await approving("fix"), "confirm-rollout pre-rollout rollout confirm-traffic-increase")
    await until("the result of the fix", async () => (await newest())?.outcome)
    await run(0, unlock)
  })

  it("the server does not send a stored key to another URL", async () => {
    await run(
      0,
      "immunity app protect shop --prometheus $SLACK_URL --key prometheus --preset otel --mode auto --interval 1s --delay 0s",
    )
    assert.match(
      (await run(exit.noData, "immunity analyze --app shop --release v6 --canary v=2 --baseline v=1")).stdout,
      /is stored for/,
    )
    assert.ok(!site.received.some((call) => call.includes("/api/v1/query")))
  })

  it("a stopped Prometheus gives no data", async () => {
    await site.stopPrometheus()
    assert.match((await run(exit.noData, live)).stdout, /^No data: cannot query Prometheus/)
  })
})
