import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { describe, expect, it, onTestFinished } from "vitest"
import { serviceUnit } from "../../src/providers/aws/user-data.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { until } from "../../src/testing/wait.ts"
import { cgroups, removeCgroup } from "../support/cgroups.ts"

const systemd = "/lib/systemd/systemd"
const canRun =
  existsSync(systemd) &&
  cgroups !== undefined &&
  spawnSync("unshare", ["--cgroup", "--mount", "true"]).status === 0

type Instance = {
  /** Whether the command succeeded. */
  readonly systemctl: (...args: readonly string[]) => boolean
  readonly isPoweredOff: () => boolean
}

/**
 * Boots the unit under a real user manager in namespaces and a cgroup of its own. The manager's exit stands for
 * the power-off.
 */
function boot(dir: string, script: string): Instance {
  const units = join(dir, "systemd/user")
  mkdirSync(units, { recursive: true })
  writeFileSync(join(dir, "start"), `#!/bin/sh\ncd ${dir}\n${script}\n`, { mode: 0o755 })
  const unit = serviceUnit(30).replaceAll("=poweroff", "=exit").replace("/etc/immunity", dir)
  writeFileSync(join(units, "immunity-app.service"), unit)
  const cgroup = join(cgroups ?? "", basename(dir))
  mkdirSync(cgroup)
  const env = { PATH: process.env.PATH, HOME: dir, XDG_CONFIG_HOME: dir, XDG_RUNTIME_DIR: dir }
  const inside = [
    "mount -t tmpfs tmpfs /run",
    "mkdir -p /run/systemd/system",
    "mount -t cgroup2 cgroup2 /sys/fs/cgroup",
    `exec ${systemd} --user --unit=immunity-app.service`,
  ].join(" && ")
  const outside = `echo $$ >${cgroup}/cgroup.procs && exec unshare --cgroup --mount sh -c '${inside}'`
  const manager = spawn("sh", ["-c", outside], { env, stdio: "ignore" })
  const exited = once(manager, "exit")
  onTestFinished(async () => {
    manager.kill()
    await exited
    removeCgroup(cgroup)
  })
  return {
    systemctl: (...args) => spawnSync("systemctl", ["--user", ...args], { env }).status === 0,
    isPoweredOff: () => manager.exitCode !== null,
  }
}

describe.skipIf(!canRun)("the application's unit under systemd", () => {
  const isActive = ["is-active", "immunity-app.service"]

  it.each(["restart", "try-restart", "stop"])("keeps running when an update requests a %s", async (verb) => {
    const dir = testFolder()
    const instance = boot(dir, "echo started >>log; exec sleep 600")
    await until("the application", () => existsSync(join(dir, "log")) && instance.systemctl(...isActive))
    expect(instance.systemctl(verb, "immunity-app.service")).toBe(false)
    expect(instance.systemctl(...isActive)).toBe(true)
    expect([instance.isPoweredOff(), readFileSync(join(dir, "log"), "utf8")]).toEqual([false, "started\n"])
  })

  it.each([0, 1])("powers the instance off when the application exits with code %i", async (code) => {
    const dir = testFolder()
    const instance = boot(dir, `while [ ! -e end ]; do sleep 0.1; done; exit ${code}`)
    await until("the application", () => instance.systemctl(...isActive))
    writeFileSync(join(dir, "end"), "")
    await expect.poll(instance.isPoweredOff).toBe(true)
  })

  it("lets a shutdown stop the application with SIGTERM", async () => {
    const dir = testFolder()
    const instance = boot(dir, "trap ': >stopped; exit' TERM; touch started; sleep 600 & wait")
    await until("the application", () => existsSync(join(dir, "started")) && instance.systemctl(...isActive))
    instance.systemctl("exit")
    await expect.poll(instance.isPoweredOff).toBe(true)
    expect(existsSync(join(dir, "stopped"))).toBe(true)
  })
})
