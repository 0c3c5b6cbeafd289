import { execFile, execFileSync } from "node:child_process"
import { copyFileSync, mkdirSync, realpathSync } from "node:fs"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { afterAll, describe, expect, it } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"
import { type OwnEngine, startEngine } from "./own-engine.ts"

const run = promisify(execFile)
const dir = sharedFolder()
const engines: OwnEngine[] = []
const tree = treeOf("/bin/sleep")
afterAll(() => {
  for (const engine of engines) engine.close()
})

let impossible = process.env.IMMUNITY_OWN_ENGINE === "docker" ? "Docker was asked for" : undefined
for (const name of impossible === undefined ? ["one", "other"] : []) {
  const engine = await startEngine(join(dir, name))
  if ("impossible" in engine) impossible = engine.impossible
  else engines.push(engine)
}
if (impossible !== undefined) process.stderr.write(`SKIPPED, no two Podmans can run here: ${impossible}\n`)

describe.skipIf(impossible !== undefined)("two temporary Podman engines on one host", () => {
  const [one, other] = engines as [OwnEngine, OwnEngine]

  it("keep each other's outbound network working when a container stops", async () => {
    await start(one, "first", 1)
    await start(other, "second", 1)
    const before = rulesOf(other)
    expect(before.length).toBeGreaterThan(2)
    expect(await end(one, "first")).toBe("")
    expect(rulesOf(one)).toEqual([])
    expect(rulesOf(other)).toEqual(before)
    expect(await end(other, "second")).toBe("")
    expect(rulesOf(other)).toEqual([])
  })

  it("change the host's firewall one after the other", async () => {
    // Whether changes collide is chance: without the lock, one in twelve is refused.
    const rounds = engines.map(async (engine) => {
      for (let round = 0; round < 2; round++) {
        await start(engine, `round-${round}`, 2)
        expect(await end(engine, `round-${round}`)).toBe("")
      }
    })
    await Promise.all(rounds)
    const locks = ["one", "other"].map((name) => realpathSync(join(dir, name, "net", "netavark.lock")))
    expect(locks[0]).toBe(locks[1])
  })
})

/** Starts a container with a single waiting program, and with ports on 127.0.0.1. */
async function start(engine: OwnEngine, name: string, ports: number): Promise<void> {
  const publish = Array.from({ length: ports }, (_, at) => ["--publish", `127.0.0.1::${8080 + at}`]).flat()
  await podman(engine, "run", "--detach", "--name", name, ...publish, "--rootfs", tree, "/bin/sleep", "600")
}

/** Removes a container; returns Podman's error output. */
async function end(engine: OwnEngine, name: string): Promise<string> {
  return (await podman(engine, "rm", "--force", "--time", "0", name)).stderr
}

function podman({ command: [file, ...own], env }: OwnEngine, ...args: readonly string[]) {
  return run(file, [...own, ...args], { env })
}

/** The firewall rules of an engine's network. */
function rulesOf(engine: OwnEngine): readonly string[] {
  const [file, ...own] = engine.command
  const run = (...args: readonly string[]) =>
    execFileSync(file, [...own, "network", ...args], { env: engine.env, encoding: "utf8" }).trim()
  const subnet = run(
    "inspect",
    run("ls", "--format", "{{.Name}}"),
    "--format",
    "{{(index .Subnets 0).Subnet}}",
  )
  const prefix = subnet.replace(/0\/24$/, "")
  const rules = execFileSync("iptables-save", ["--table", "nat"], { encoding: "utf8" })
  const lines = rules.split("\n")
  const chain = lines.find((rule) => rule.startsWith(`-A POSTROUTING -s ${subnet} `))?.match(/-j (\S+)/)?.[1]
  return lines.filter((rule) => rule.includes(prefix) || rule.startsWith(`-A ${chain} `))
}

/** A folder with everything that a program needs. */
function treeOf(program: string): string {
  const folder = join(dir, "tree")
  for (const made of ["proc", "sys", "dev", "tmp", "run", "etc"])
    mkdirSync(join(folder, made), { recursive: true })
  const linked = execFileSync("ldd", [program], { encoding: "utf8" }).match(/\/\S+/g) ?? []
  for (const file of [program, ...linked]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    copyFileSync(file, join(folder, file))
  }
  return folder
}
