import { execFile, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { beforeAll, describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 4 * slowMinute })

const cluster = await clusterForTests(1, ([port]) =>
  smallPapi(`release: 'echo "migrating with $TOKEN"'
regions: [{ name: production, listen: ${port}, size: 1, compare: none, bake: 0s }]
`).replace("run: {", "run: { config: env, data: data,"),
)
const cli = commandLineOf(cluster)
const env = {
  IMMUNITY_SERVER: cluster.url,
  IMMUNITY_DIR: join(cluster.dir, "server"),
  IMMUNITY_ACTOR: "Mira",
}
const eventually = (read: () => unknown) => expect.poll(read, { timeout: 2 * slowMinute, interval: 50 })
const titles = async () => (await cluster.timeline()).map(({ by, title }) => `${by}: ${title}`).join("\n")
const hasScript = spawnSync("script", ["--version"]).status === 0

function start(file: string, ...args: readonly string[]) {
  const child = spawn(file, args, { env: { ...process.env, ...env, SHELL: "/bin/sh" } })
  let output = ""
  child.stdout.on("data", (chunk: Buffer) => {
    output += chunk
  })
  const prints = (text: string) => eventually(() => output).toContain(text)
  return { child, prints, output: () => output, code: once(child, "close").then(([code]) => code) }
}

describe("immunity run", () => {
  beforeAll(async () => {
    cluster.serve()
    const commit = cluster.commit("first", "none")
    await cluster.add()
    await cluster.climb(commit, "succeeded")
    const changes = [{ key: "TOKEN", value: "hunter2", secret: true }]
    await cluster.call("POST", "/v1/apps/papi/configuration", { changes, reason: "test" })
    await cluster.until(
      "the secret",
      async () => (await cluster.app()).regions[0]?.serving?.rollout === 2 || undefined,
      2 * slowMinute,
    )
  }, 4 * slowMinute)

  it("passes arguments, input, secrets and the exit code, and publishes no output", async () => {
    const script = 'printf "[%s]" "$@"; cat /dev/stdin; echo "$TOKEN" >/dev/stderr; exit 42'
    const args = ["run", "papi", "--", "sh", "-c", script, "sh", "it's $HOME", "", "--help"]
    expect(await immunity(args, env, "input")).toEqual({
      code: 42,
      stdout: "[it's $HOME][][--help]input",
      stderr: "hunter2\n",
    })
    await eventually(titles).toMatch(/exited with code 42[\s\S]*Mira: .* on \w{7}\.c1 in production: sh -c/)
    expect(JSON.stringify(await cluster.timeline())).not.toContain("hunter2")
    const [job, id] = /papi-run-(\w+)/.exec(await titles()) ?? []
    for (const kind of ["job", "instance"])
      expect((await fetch(`${cluster.url}/v1/logs?${kind}=${job}`)).status).toBe(404)
    await expect(cluster.call("POST", `/v1/apps/papi/runs/${id}/session`, { cursor: 0 })).rejects.toThrow(
      "belongs to Mira",
    )
    expect(await cluster.call("GET", "/v1/logs?job=papi-release-r2-0")).toMatchObject({
      text: "migrating with ***\n",
    })
  })

  it.skipIf(!hasScript)("provides a terminal with its window size and Ctrl-C", async () => {
    const terminal = start(
      "script",
      "-qefc",
      "tty; stty rows 31 cols 97; exec bin/immunity run papi -- PS1=ready: sh",
      "/dev/null",
    )
    const { stdin } = terminal.child
    await terminal.prints("ready:")
    stdin.write("while stty size; do sleep 0.1; done\r")
    await terminal.prints("31 97")
    await promisify(execFile)("stty", ["-F", terminal.output().split("\r")[0] ?? "", "cols", "120"])
    await terminal.prints("31 120")
    stdin.write("\x03")
    await eventually(terminal.output).toMatch(/\^C[\s\S]*ready:/)
    stdin.write("exit 7\r")
    expect(await terminal.code).toBe(7)
  })

  it("runs once across a control-plane crash, and is removed when its client is interrupted", async () => {
    const { child, prints, output, code } = start(
      "bin/immunity",
      "run",
      "papi",
      "echo once >>data/runs; cat data/runs -",
    )
    await prints("once\n")
    cluster.kill()
    child.stdin.write("after\n")
    await prints("after\n")
    child.kill("SIGINT")
    expect([await code, output()]).toEqual([130, "once\nafter\n"])
    await eventually(() => readdirSync(join(env.IMMUNITY_DIR, "agent", "run")).join()).not.toContain("-run-")
  })

  it.each([
    [["--timeout", "25h", "true"], "--timeout must be a duration from 1s to 24h"],
    [["x".repeat(10_001)], "command"],
  ])("rejects invalid input (%#)", async (args, message) => {
    expect(await cli("run", "papi", ...args)).toEqual({
      code: 2,
      stdout: "",
      stderr: expect.stringContaining(message),
    })
  })
})
