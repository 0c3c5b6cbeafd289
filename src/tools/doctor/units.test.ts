import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { judged, unitsIn, unitsShown } from "./units.ts"

const serve = "ExecStart=/opt/immunity/bin/immunity serve --dir /var/lib/immunity"
const kept = "KillMode=process\nOOMPolicy=continue\nRestart=always\n"
const right = `[Service]\n${serve}\n${kept}`

describe("the unit files of a machine", () => {
  let dir: string

  beforeEach(() => {
    dir = testFolder()
  })

  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), text)
  }
  const found = () =>
    judged(unitsIn([join(dir, "etc"), join(dir, "lib"), join(dir, "none")])).map(
      ({ state, says, next }) => `${state} ${says}${next === undefined ? "" : `; ${next}`}`,
    )

  it("with systemd's defaults have three problems, each reported with its fix", () => {
    write("etc/shop.service", `[Service]\n${serve}\n`)
    expect(found()).toEqual([
      "problem shop.service has KillMode=control-group: restarting it stops the router and every instance; " +
        "systemctl edit shop.service, and add under [Service]: KillMode=process",
      "problem shop.service has OOMPolicy=stop: if one process runs out of memory, systemd stops every instance; " +
        "systemctl edit shop.service, and add under [Service]: OOMPolicy=continue",
      "problem shop.service has Restart=no: if it exits, nothing is deployed or rolled back; " +
        "systemctl edit shop.service, and add under [Service]: Restart=always",
    ])
  })

  it("that keep the agent from creating namespaces are reported", () => {
    write("etc/immunity.service", `${right}RestrictNamespaces=true\n`)
    expect(found()).toEqual([expect.stringContaining("add under [Service]: RestrictNamespaces=no")])
  })

  it("that start the same component twice are reported with the flag that fixes it", () => {
    write("etc/immunity.service", right)
    write("etc/agent.service", `[Service]\nExecStart=/usr/bin/immunity agent --dir /srv\n${kept}`)
    expect(found()).toEqual([
      "well agent.service can be restarted without affecting other components",
      "problem immunity.service and agent.service both start the agent; " +
        "systemctl edit immunity.service --full, and append --no-supervise to ExecStart=",
    ])
    write("etc/immunity.service", right.replace(serve, `${serve} --no-supervise`))
    expect(found().filter((one) => !one.startsWith("well"))).toEqual([])
  })

  it("are read as systemd does: the first folder wins, drop-ins come last, an empty value resets", () => {
    write("lib/immunity.service", `[Service]\n${serve}\n`)
    write("etc/immunity.service", right)
    expect(found()).toHaveLength(1)
    write("lib/immunity.service.d/20-late.conf", "[Service]\nKillMode=mixed\n")
    write("etc/immunity.service.d/10-early.conf", "[Service]\n# KillMode=none\nKillMode=none\n")
    expect(found()).toEqual([expect.stringContaining("problem immunity.service has KillMode=mixed")])
    write("etc/immunity.service.d/30-other.conf", "[Service]\nExecStart=\nExecStart=/bin/true\n")
    expect(found()).toEqual([])
  })

  it.each([
    ["by way of a shell", "/bin/sh -c 'exec immunity serve'", 3],
    ["by way of npx", "/usr/bin/npx immunity agent --dir /srv", 3],
    ["by Node itself", "/usr/bin/node /opt/immunity/dist/src/main.js serve", 3],
    ["over two lines", "/opt/immunity/bin/immunity \\\n  serve", 3],
    ["for a backup", "/opt/immunity/bin/immunity backup /srv/papi.backup", 0],
    ["as a router alone", "/usr/bin/immunity router --listen :80 --to 127.0.0.1:9001", 0],
    ["of another program", "/usr/bin/serve --dir /var/lib/immunity", 0],
  ])("that run it %s", (_, command, problems) => {
    write("etc/one.service", `[Service]\nExecStart=${command}\n`)
    expect(found()).toHaveLength(problems)
  })
})

it("uses the effective settings of a running systemd", () => {
  const exec = (argv: string) =>
    `ExecStart={ path=/usr/local/bin/immunity ; argv[]=${argv} ; ignore_errors=no ; start_time=[n/a] ; pid=0 }`
  const shown = [
    `${kept}${exec("/usr/local/bin/immunity serve --no-supervise")}\nId=immunity.service\n`,
    `KillMode=control-group\n${exec("/usr/local/bin/immunity agent --dir /srv")}\nId=agent.service\n`,
    `KillMode=control-group\nOOMPolicy=stop\n${exec("/usr/sbin/sshd -D")}\nId=ssh.service\n`,
  ].join("\n")
  expect(judged(unitsShown(shown)).map(({ state, says }) => `${state} ${says.split(":")[0]}`)).toEqual([
    "well immunity.service can be restarted without affecting other components",
    "problem agent.service has KillMode=control-group",
  ])
})
