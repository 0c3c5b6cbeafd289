import { execFileSync, spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../src/testing/folders.ts"
import { judged, unitsIn } from "../../src/tools/doctor/units.ts"

const hasSystemd = spawnSync("systemd-analyze", ["--version"]).status === 0
if (!hasSystemd) process.stderr.write("SKIPPED, no systemd-analyze here: systemd has not read the units\n")

describe("the units of a service", () => {
  let dir: string
  let units: string

  beforeEach(() => {
    dir = testFolder()
    units = join(dir, "config/systemd/user")
  })

  const immunity = (...args: readonly string[]): string =>
    execFileSync("bin/immunity", ["service", ...args], {
      encoding: "utf8",
      stdio: "pipe",
      env: { PATH: process.env.PATH, HOME: dir, XDG_CONFIG_HOME: join(dir, "config") },
    })
  const install = (...args: readonly string[]) => immunity("install", "--user", ...args)

  it("are written once, and later only where they differ", () => {
    const data = join(dir, "data")
    expect(install("--dir", data, "--listen", "8101")).toContain("systemctl --user enable --now")
    expect(readdirSync(units).sort()).toEqual([
      "immunity-agent.service",
      "immunity-router.service",
      "immunity-router.socket",
      "immunity.service",
    ])
    expect(install()).toContain("up to date")
    expect(install("--port", "7400")).toContain("changed")
    const plane = readFileSync(join(units, "immunity.service"), "utf8")
    expect(plane).toContain(`serve --dir ${data} --port 7400 --no-supervise`)
    expect(judged(unitsIn([units])).map(({ state }) => state)).toEqual(["well", "well", "well"])
    immunity("remove", "--user", "--yes")
    expect(readdirSync(units)).toEqual([])
    expect(existsSync(data)).toBe(true)
  })

  it("are printed without being written", () => {
    expect(install("--print")).toContain("KillMode=process")
    expect(existsSync(units)).toBe(false)
  })

  it("are the agent alone on a server that has joined", () => {
    mkdirSync(join(dir, "data"))
    writeFileSync(join(dir, "data/identity.json"), "{}")
    install("--dir", join(dir, "data"))
    expect(readdirSync(units)).toEqual(["immunity-agent.service"])
  })

  it.each([
    ["--port", "abc", "is not a port"],
    ["--listen", "localhost", "--listen must be a region's listen address"],
    ["--compute", "vm", "--compute must be"],
    ["--public-url", "immunity.example", "--public-url must be a URL"],
  ])("are refused with %s %s", (flag, value, because) => {
    expect(() => install(flag, value)).toThrow(because)
    expect(existsSync(units)).toBe(false)
  })

  it.skipIf(!hasSystemd).each([["--user"], []])("are understood by systemd %s", (...user) => {
    const folder = join(dir, "printed")
    mkdirSync(folder)
    const printed = immunity("install", ...user, "--print", "--listen", "8101", "--dir", "/srv/50% of papi")
    const files = printed
      .split(/^# \/.*\/(?=\S+\n)/m)
      .slice(1)
      .map((part) => {
        const file = join(folder, part.slice(0, part.indexOf("\n")))
        writeFileSync(file, part.slice(part.indexOf("\n")))
        return file
      })
    expect(files).toHaveLength(4)
    const args = ["verify", ...user, "--recursive-errors=no", ...files]
    const { status, stderr } = spawnSync("systemd-analyze", args, {
      encoding: "utf8",
      env: { PATH: process.env.PATH, HOME: dir, XDG_RUNTIME_DIR: dir },
    })
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" })
  })
})
