// The suite first-server has the whole way. These are the cases in which init must not deploy, or must continue.
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { beforeAll, describe, expect, it } from "vitest"
import { findNamespaces } from "../../src/preflight/throwaway/namespaces.ts"
import { until } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { clusterForTests, commandLineOf, stopAtFirstFailure } from "../support/for-tests.ts"
import { openTerminal, type Reply } from "../support/terminal.ts"

const cluster = await clusterForTests(0, () => "")
const [origin, clone] = [join(cluster.dir, "origin.git"), join(cluster.dir, "kiosk")]
const [hook, values] = [join(origin, "hooks/pre-receive"), join(clone, "production.env")]
const apps = async () => JSON.parse((await commandLineOf(cluster)("status", "--json")).stdout)

async function init(flags: string, replies: readonly Reply[], code = 0) {
  const env = {
    ...process.env,
    SHELL: "/bin/sh",
    IMMUNITY_SERVER: cluster.url,
    IMMUNITY_DIR: join(cluster.dir, "server"),
  }
  using terminal = openTerminal(["script", "-qc", `cd ${clone}; exec sh`, "/dev/null"], env)
  return await terminal.type(`${resolve("bin/immunity")} init --no-explore ${flags}`, replies, code)
}

function commit(file: string) {
  git(clone, "add", file)
  git(clone, "-c", "user.name=Tester", "-c", "user.email=tester@example.com", "commit", "-qm", file)
}

describe.skipIf("missing" in findNamespaces() || !existsSync("/usr/bin/script"))("init on a server", () => {
  stopAtFirstFailure()
  beforeAll(async () => {
    cluster.serve()
    git(cluster.dir, "init", "-q", "--bare", "-b", "trunk", origin)
    git(cluster.dir, "init", "-q", "-b", "trunk", clone)
    git(clone, "remote", "add", "origin", origin)
    writeFileSync(join(clone, "Procfile"), "web: node server.js\n")
    commit("Procfile")
    git(clone, "push", "-q", "origin", "trunk")
    writeFileSync(
      join(clone, "server.js"),
      'require("http").createServer((_, response) => response.end("Hello " + process.env.GREETED)).listen(process.env.PORT, "127.0.0.1")',
    )
    await until("the server", apps)
  })

  it("asks again for an invalid domain, and does not deploy what is uncommitted", async () => {
    const output = await init("", [
      ["domain", "https://kiosk.example.com\r"],
      [/without a scheme.*domain/s, "\r"],
    ])
    expect(output).toMatch(/This file works.*not committed/s)
    expect(await apps()).toEqual([])
  })

  it("prints the steps if the user declines", async () => {
    commit("server.js")
    expect(await init("--check", [[" now?", "\r"]])).toContain(
      `immunity app add ${origin} --name kiosk --branch trunk`,
    )
    expect(await apps()).toEqual([])
  })

  it("explains a rejected push", async () => {
    writeFileSync(values, "GREETED=first\n")
    mkdirSync(join(origin, "hooks"), { recursive: true })
    writeFileSync(hook, "#!/bin/sh\nexit 1\n", { mode: 0o755 })
    expect(
      await init(
        "--check",
        [
          [" now?", "sure\r"],
          [/enter yes or no.* now\?/s, "Yes\r"],
        ],
        1,
      ),
    ).toContain("through a pull request")
  })

  it("continues without replacing a stored value, and commits no secret", async () => {
    rmSync(hook)
    writeFileSync(values, "GREETED=second\n")
    expect(await init("--check", [[" now?", "y\r"]])).toMatch(
      /keeps its values of GREETED.*is live in production/s,
    )
    const port = /production, listen: (\d+)/.exec(readFileSync(join(clone, "immunity.yaml"), "utf8"))?.[1]
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe("Hello first")
    expect(git(origin, "ls-tree", "--name-only", "trunk")).toBe(
      ".immunity.schema.json\nProcfile\nimmunity.yaml\nserver.js\n",
    )
  })

  it("makes no offer for an application in production", async () => {
    expect(await init("--check", [])).toContain("already deploys kiosk")
  })
})
