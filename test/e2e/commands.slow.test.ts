import { execFileSync, spawn } from "node:child_process"
import { chmodSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { beforeAll, describe, expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"
import { immunity } from "../support/run.ts"

const pipeline = ([sandbox, production]: readonly number[]) =>
  smallPapi(`test: node test.js
regions:
  - { name: sandbox, listen: ${sandbox} }
  - { name: production, listen: ${production}, gate: button, bake: 0s }
metrics: http
`)

const cluster = await clusterForTests(2, pipeline)

describe("CLI commands", () => {
  const run = commandLineOf(cluster)

  beforeAll(async () => {
    cluster.serve()
    cluster.commit("first version", "none")
    const added = await cluster.until(
      "the server",
      async () => {
        const ran = await run("app", "add", cluster.repository, "--name", "papi")
        return ran.code === 0 ? ran : undefined
      },
      slowMinute,
    )
    expect(added.stdout).toContain("Added papi")
  }, 3 * slowMinute)

  it("waits for the first gate and reports that approval is needed", async () => {
    await cluster.until("the commit", async () => (await cluster.app()).commits[0], slowMinute)
    const { code, stdout } = await run("deploy", "papi", "--yes", "--timeout", "2m")
    // The commit may already be on its way, and the command is refused; otherwise it is deployed again up to
    // the gate.
    if (code !== 6) expect(stdout).toContain("is waiting for approval to deploy to production")
    await cluster.until(
      "the gate",
      async () => (await cluster.app()).rollouts.find((rollout) => rollout.asks),
      slowMinute,
    )
    const why = await run("why", "papi#2")
    expect(why.code).toBe(7)
  })

  it("sets and lifts the kill switch, which the dashboard and doctor show", async () => {
    const set = await run("kill-switch", "set", "--reason", "something is odd", "--yes")
    expect(set.stdout).toMatch(/^set: set by Mira at .* UTC: something is odd$/m)
    const page = await fetch(`${cluster.url}/a/papi`).then((response) => response.text())
    expect(page).toMatch(/role="alert".*The kill switch is set.*something is odd/s)
    expect((await cluster.app()).problems.map(({ part }) => part)).toContain("kill switch")
    const unhealthy = await run("doctor")
    expect(unhealthy.stdout).toMatch(
      /problem +kill switch +it is set.*Mira: something is odd\n.*immunity kill-switch lift/,
    )
    const lifted = await run("kill-switch", "lift", "--reason", "it was nothing", "--yes")
    expect(lifted.stdout).toContain("not set")
    expect((await run("kill-switch", "--json")).stdout).toBe('{"set":false,"because":[]}\n')
    expect((await cluster.app()).problems).toEqual([])
    expect(await fetch(`${cluster.url}/a/papi`).then((response) => response.text())).not.toContain(
      "kill switch",
    )
  })

  it("lists which release serves in each region", async () => {
    const { code, stdout } = await run("ls")
    expect([code, stdout]).toEqual([
      0,
      expect.stringMatching(/^papi +sandbox +1\/1 ready .* [0-9a-f]{7} \S/m),
    ])
    const [first] = JSON.parse((await run("ls", "papi", "--json")).stdout)
    expect(first).toMatchObject({ app: "papi", region: "sandbox", ready: 1, size: 1 })
  })

  it("gets the present routes as a configuration of nginx", async () => {
    const { code, stdout, stderr } = await run("export", "nginx", "papi")
    expect(code).toBe(0)
    expect(stderr).toContain("nginx will behave differently: requests are not mirrored")
    expect(stdout).toContain(`listen 127.0.0.1:${cluster.ports[1]};`)
    expect(stdout).toMatch(/split_clients .*\n {2}\* papi_sandbox_r\d+;/)
    expect(stdout).toMatch(/server 127\.0\.0\.1:\d+; # papi-/)
    expect(stdout).not.toContain("preview")
    const nobody = await run("export", "nginx", "nobody")
    expect([nobody.code, nobody.stderr]).toEqual([2, expect.stringContaining("no application nobody")])
  })

  it("shows the effect of a command and requires confirmation", async () => {
    const { code, stderr } = await run("approve", "papi#2", "--reason", "looks good")
    expect(code).toBe(2)
    expect(stderr).toContain("starts 1 new instance in production (local)")
    expect(stderr).toContain("add --yes")
    expect((await cluster.rollout(2)).summary.phase).toBe("queued")
  })

  it("lists the available actions when a command does not apply", async () => {
    const { code, stderr } = await run("retry", "papi#2", "--reason", "again", "--yes")
    expect(code).toBe(6)
    expect(stderr).toContain("Available actions: approve, reject")
  })

  it("stops waiting after --timeout while the rollout continues, and can wait again", async () => {
    const started = await run("approve", "papi#2", "--reason", "looks good", "--yes", "--timeout", "0s")
    expect(started.code).toBe(8)
    expect(started.stderr).toContain("papi#2, which is still in progress")
    const end = await cluster.until(
      "success",
      async () => {
        const { summary } = await cluster.rollout(2)
        return summary.phase === "succeeded" ? summary : undefined
      },
      2 * slowMinute,
    )
    expect(end.region).toBe("production")
    const why = await run("why", "papi#2", "--json")
    expect(why.code).toBe(0)
    expect(JSON.parse(why.stdout)).toMatchObject({ app: "papi", summary: { phase: "succeeded" } })
  })

  it("gets healthy and failing checks from doctor", async () => {
    const where = join(cluster.dir, "server")
    const well = await run("doctor", "--dir", where)
    expect(well.stdout).toMatch(/healthy +store +intact/)
    expect(well.stdout).toMatch(/healthy +server +http/)
    for (const part of ["control plane", "agent", "router"])
      expect(well.stdout).toMatch(
        new RegExp(`healthy +version .*the ${part} runs \\d+\\.\\d+\\.\\d+\\+[0-9a-f]{7}`),
      )
    expect(well.code).toBe(0)
    chmodSync(join(where, "token"), 0o644)
    const ill = await run("doctor", "--dir", where)
    chmodSync(join(where, "token"), 0o600)
    expect(ill.stdout).toMatch(/problem +secrets .*can be read by others\n +next: chmod 600/)
    expect(ill.code).toBe(1)
  })

  it("rejects a repository under another name, and reports an invalid commit", async () => {
    const added = await run("app", "add", cluster.repository, "--name", "other")
    expect([added.code, added.stdout]).toEqual([2, ""])
    expect(added.stderr).toContain("the name other does not match app: papi in immunity.yaml")
    expect(added.stderr).toContain("--name papi")
    const yaml = pipeline(cluster.ports.slice(1)).replace("app: papi", "app: other")
    const commit = cluster.commit("renames itself", "none", { "immunity.yaml": yaml })
    const { sentence, todo } = await cluster.until(
      "the commit",
      async () => {
        const app = await cluster.app()
        return app.commits[0]?.commit === commit.slice(0, 7) ? app : undefined
      },
      slowMinute,
    )
    expect(sentence).toContain(`the newest commit ${commit.slice(0, 7)} "renames itself" has app: other`)
    expect(todo).toContain("immunity app rename papi other --reason WHY")
    const empty = join(cluster.dir, "nowhere")
    const missing = await run("app", "add", empty, "--name", "nowhere")
    expect([missing.code, missing.stdout]).toEqual([
      0,
      expect.stringContaining("the repository could not be read"),
    ])
  })

  it("explains invalid input", async () => {
    const outputOf = async (...args: readonly string[]) => {
      const { code, stderr } = await run(...args)
      return `${code} ${stderr.trim().split("\n").at(-1)}`
    }
    expect(await outputOf("deploy", "papi", "zzz", "--yes")).toBe(
      '2 immunity: commit: "zzz" is not a commit hash of at least 4 characters',
    )
    expect(await outputOf("status", "papi/../../other")).toMatch(/^2 immunity: invalid name in/)
    expect(await outputOf("status", "--server", "nonsense")).toBe(
      "2 immunity: --server nonsense is not a valid URL; use one such as http://127.0.0.1:7300",
    )
    const [nobody = 0] = await freePorts(1)
    expect(await outputOf("watch", "--server", `http://127.0.0.1:${nobody}`)).toMatch(
      /^1 immunity: cannot reach the server at http:\/\/127\.0\.0\.1:\d+ \(.*ECONNREFUSED.*\); check --server, or start one with: immunity serve$/,
    )
    expect(await outputOf("servers", "invite", "A B")).toMatch(/"A B" is not a name of lowercase letters/)
    expect(await outputOf("serve", "--db", "nonsense")).toMatch(
      /^2 immunity: --db \(or IMMUNITY_DB\) must be a database URL/,
    )
    for (const time of ["9h", "0m"])
      expect(await outputOf("override", "papi", "--for", time, "--reason", "x", "--yes")).toBe(
        `2 immunity: --for must be more than 0m and at most 240m, not "${time}"`,
      )
    expect(await outputOf("validate", "src")).toBe("2 immunity: src is a folder; specify a file")
    expect(await outputOf("init", "--app", "PaPi")).toMatch(
      /^2 immunity: nothing was written, .*"PaPi" is not a/,
    )
    for (const port of ["abc", "-1", "1e3", "65536", ""])
      expect(await outputOf("serve", "--port", port)).toMatch(/^2 immunity: --port .* is not a port/)
    expect(await outputOf("app", "policy", "papi", "nowhere.yaml")).toMatch(
      /^2 immunity: nowhere\.yaml cannot be read/,
    )
  })

  it("is written down by the name that it has, in any script", async () => {
    const as = (name: string, ...args: readonly string[]) =>
      immunity([...args, "papi", "--yes", "--reason", "lunch", "--detach"], {
        IMMUNITY_SERVER: cluster.url,
        IMMUNITY_DIR: join(cluster.dir, "server"),
        IMMUNITY_ACTOR: name,
      })
    expect((await as("Jörg 李", "pause")).code).toBe(0)
    expect((await cluster.timeline())[0]).toMatchObject({ title: "Paused", by: "Jörg 李" })
    const nobody = await as("two\nlines", "resume")
    expect([nobody.code, nobody.stderr]).toEqual([2, expect.stringContaining("x-immunity-actor is invalid")])
    expect((await as("Mira", "resume")).code).toBe(0)
  })

  it("finds no drift in unmodified instances", async () => {
    const { code, stdout } = await run("drift", "papi", "--exit-code")
    expect([code, stdout.trim()]).toEqual([0, "No drift: every instance matches its release."])
  })

  it("checks metrics before a release depends on them, those of a file that is not committed too", async () => {
    const committed = await run("metrics", "check", "papi")
    expect([committed.code, committed.stderr]).toEqual([0, ""])
    expect(committed.stdout).toMatch(/^ {2}sandbox: [0-9a-f]{7} on 1 instance$/m)
    expect(committed.stdout).toContain("All queried sources responded")
    const file = join(cluster.dir, "next.yaml")
    const check = (metrics: string) => {
      writeFileSync(file, pipeline(cluster.ports.slice(1)).replace("metrics: http", `metrics: ${metrics}`))
      return run("metrics", "check", "papi", "--file", file)
    }
    const next = await check(
      "{ sources: { pages: { type: scrape } }, list: { queue: { source: pages, query: jobs } } }",
    )
    expect(next.code).toBe(7)
    expect(next.stdout).toMatch(
      /! queue +\/metrics of papi-sandbox-\S+ returned no data for queue: expected metrics, but the content type is application\/json\n +check http:/,
    )
    const lines = await check("{ list: { lost: { source: log, kind: events, query: payment * failed } } }")
    expect([lines.code, lines.stdout]).toEqual([0, expect.stringMatching(/- lost +0 /)])
    const wrong = await check("{ list: { queue: { source: pages, query: jobs } } }")
    expect([wrong.code, wrong.stdout]).toEqual([3, ""])
    expect(wrong.stderr).toMatch(/immunity\.yaml:\d+:\d+ /)
  })

  it("reads a metric from Datadog once the server has its key", async () => {
    const datadog = createServer((request, response) => {
      const url = new URL(request.url ?? "", "http://x").searchParams
      const [, instance] = /IN \((\S+)\)/.exec(url.get("query") ?? "") ?? []
      const pointlist = [[Number(url.get("from")) * 1_000 + 1_000, 12]]
      const isKnown =
        request.headers["dd-api-key"] === "api" && request.headers["dd-application-key"] === "app"
      response.writeHead(isKnown ? 200 : 403, { "content-type": "application/json" })
      response.end(JSON.stringify({ series: [{ tag_set: [`instance:${instance}`], pointlist }] }))
    })
    await new Promise<void>((resolve) => datadog.listen(0, "127.0.0.1", resolve))
    try {
      const url = `http://127.0.0.1:${(datadog.address() as AddressInfo).port}`
      const file = join(cluster.dir, "datadog.yaml")
      const query = `sum:orders{instance IN (\${instance})} by {instance}.as_count()`
      const metrics = `{ sources: { dd: { type: datadog, url: "${url}", key: ours } }, list: { orders: { source: dd, kind: events, query: "${query}" } } }`
      writeFileSync(file, pipeline(cluster.ports.slice(1)).replace("metrics: http", `metrics: ${metrics}`))
      const without = await run("metrics", "check", "papi", "--file", file)
      expect(without.code).toBe(7)
      expect(without.stdout).toContain(
        `the metrics key ours is not stored on this server; run: immunity metrics key ours ${url} <`,
      )
      const server = { IMMUNITY_DIR: join(cluster.dir, "server") }
      expect((await immunity(["metrics", "key", "ours", url], server, "api\napp\n")).code).toBe(0)
      const known = await run("metrics", "check", "papi", "--file", file)
      expect([known.code, known.stdout]).toEqual([0, expect.stringMatching(/- orders +12 /)])
    } finally {
      datadog.close()
      datadog.closeAllConnections()
    }
  })

  it("locks and releases with a reason, which the journal keeps", async () => {
    expect((await run("lock", "add", "papi", "--reason", "an audit", "--yes")).code).toBe(0)
    expect((await run("lock", "list", "papi")).stdout).toContain("Mira: an audit")
    const released = await run("lock", "release", "papi", "--reason", "done", "--yes")
    expect(released.stderr).toContain("it was locked by Mira: an audit")
    expect(released.code).toBe(0)
    expect((await run("lock", "release", "papi", "--reason", "done", "--yes")).code).toBe(2)
  })

  it("removes an application with everything that it runs, reads its history, and adds it again", async () => {
    const [, sandbox] = cluster.ports
    const responses = () =>
      fetch(`http://127.0.0.1:${sandbox}/`).then(
        ({ ok }) => ok,
        () => false,
      )
    await cluster.until(
      "calm",
      async () => ((await cluster.app()).removal.refused === undefined ? true : undefined),
      slowMinute,
    )
    expect(await responses()).toBe(true)
    const pending = await run("app", "remove", "papi", "--reason", "nobody uses it")
    expect(pending.code).toBe(2)
    expect(pending.stderr).toContain(`sandbox: its address 127.0.0.1:${sandbox} closes`)
    expect(await responses()).toBe(true)
    const removed = await run("app", "remove", "papi", "--reason", "nobody uses it", "--yes")
    expect([removed.code, removed.stdout]).toEqual([0, expect.stringContaining("its instances are stopped")])
    expect(await responses()).toBe(false)
    expect(processesOf(join(cluster.dir, "server", "agent", "instances"))).toEqual([])
    expect((await run("status")).stdout).not.toContain("papi")
    const gone = await run("status", "papi")
    expect([gone.code, gone.stderr]).toEqual([
      2,
      expect.stringContaining(
        "papi was removed by Mira: nobody uses it. Add it again with: immunity app add",
      ),
    ])
    expect((await cluster.timeline())[0]?.title).toBe("All instances stopped")
    expect((await cluster.rollout(1)).summary.region).toBe("sandbox")
    const page = await fetch(`${cluster.url}/a/papi`)
    expect([page.status, await page.text()]).toEqual([200, expect.stringContaining("Removed by Mira on ")])
    expect((await run("pause", "papi", "--reason", "lunch", "--yes")).code).toBe(2)
    // A repeated command, as after a timeout, reports the same result.
    const again = await run("app", "remove", "papi", "--reason", "nobody uses it")
    expect([again.code, again.stdout]).toEqual([
      0,
      expect.stringContaining("Nothing to remove: papi was removed by Mira: nobody uses it. Add it again"),
    ])
    expect((await run("app", "remove", "papo", "--reason", "a slip", "--yes")).code).toBe(2)

    const commit = cluster.commit("comes back", "none", { "immunity.yaml": pipeline(cluster.ports.slice(1)) })
    expect((await run("app", "add", cluster.repository, "--name", "papi")).code).toBe(0)
    await cluster.until(
      "the sandbox",
      async () => (await cluster.app()).regions.find(({ serving }) => serving?.commit === commit.slice(0, 7)),
      slowMinute,
    )
    expect(await responses()).toBe(true)
  })

  it("lists an application that has no region yet", async () => {
    const repository = join(cluster.dir, "blank")
    execFileSync("git", ["init", "--quiet", "--initial-branch=main", repository])
    cluster.commit("no configuration", "none", {}, repository)
    await run("app", "add", repository, "--name", "blank")
    const { stdout } = await run("ls", "blank")
    expect(stdout).toMatch(/^blank +has no region yet. To see why, run: immunity status blank\n$/)
  })

  it("may close its pipe before the output is complete", async () => {
    const child = spawn("bin/immunity", ["schema"], { stdio: ["ignore", "pipe", "pipe"] })
    child.stdout.destroy()
    const output = text(child.stderr)
    const code = await new Promise((resolve) => child.once("exit", resolve))
    expect([code, await output]).toEqual([0, ""])
  })

  it("gets every exit code explained", async () => {
    const { stdout } = await run("help", "exit-codes")
    for (const code of [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 130])
      expect(stdout).toMatch(new RegExp(`^ +${code}  `, "m"))
    expect((await run("help", "nonsense")).code).toBe(2)
    expect((await run("help", "lock", "release")).stdout).toContain("Usage: immunity lock release ")
    const wrong = await run("help", "lock", "nonsense")
    expect([wrong.code, wrong.stderr.trim()]).toEqual([
      2,
      'immunity: unknown command "lock nonsense"; see: immunity help lock',
    ])
  })

  it("completes commands, subcommands and options in bash", async () => {
    const completed = async (...words: readonly string[]) =>
      (await run("complete", "--", ...words)).stdout.split("\n").map((line) => line.split("\t")[0])
    expect((await run("completion", "bash")).stdout).toContain("complete -F __immunity_complete immunity")
    expect(await completed("roll")).toContain("rollback")
    expect(await completed("lock", "")).toEqual(expect.arrayContaining(["list", "add", "release"]))
    expect(await completed("approve", "--")).toContain("--reason")
  })
})
