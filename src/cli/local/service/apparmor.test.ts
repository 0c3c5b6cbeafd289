import { execFileSync, spawnSync } from "node:child_process"
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../../testing/folders.ts"
import { installScript, removalScript } from "./apparmor.ts"

/** A folder with stand-ins for AppArmor's parser and for chown. */
function machine(parser: string) {
  const dir = testFolder()
  writeFileSync(join(dir, "apparmor_parser"), `#!/bin/sh\ncd ${dir}\n${parser}\n`, { mode: 0o755 })
  writeFileSync(join(dir, "chown"), "#!/bin/sh\n", { mode: 0o755 })
  const permit = {
    uid: process.getuid?.() ?? 0,
    launcher: join(dir, "libexec/run"),
    profile: join(dir, "run"),
  }
  const run = (script: string) =>
    spawnSync("sh", ["-ec", script], { env: { PATH: `${dir}:${process.env.PATH}` } }).status
  return { dir, permit, run }
}

it("loads a profile for a script that only the user may run, and removes both", () => {
  const { dir, permit, run } = machine('echo "$1" >>calls; cat >>loaded')
  expect([run(installScript(permit)), run(installScript(permit))]).toEqual([0, 0])
  const rules = readFileSync(permit.profile, "utf8")
  expect(rules).toContain(`profile run ${permit.launcher} flags=(unconfined) {\n  userns,\n}`)
  expect(readFileSync(join(dir, "loaded"), "utf8")).toBe(rules.repeat(2))
  expect(statSync(permit.launcher).mode & 0o777).toBe(0o500)
  expect(execFileSync(permit.launcher, ["echo", "a  b"], { encoding: "utf8" })).toBe("a  b\n")
  expect(run(removalScript(permit))).toBe(0)
  expect(readFileSync(join(dir, "calls"), "utf8")).toMatch(/--remove\n$/)
  expect([permit.launcher, permit.profile].filter(existsSync)).toEqual([])
})

it("leaves no file if the profile cannot be loaded", () => {
  const { permit, run } = machine("exit 1")
  expect(run(installScript(permit))).toBe(1)
  expect([permit.launcher, permit.profile].filter(existsSync)).toEqual([])
})
