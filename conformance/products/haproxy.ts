import { writeFile } from "node:fs/promises"
import { connect } from "node:net"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import {
  strictResponseRules,
  strictRules,
  unnamingProgram,
} from "../../src/providers/router/haproxy/strict.ts"
import type { PoolSetup, Product, Site } from "../product.ts"
import { freePort, printed } from "../support/program.ts"
import { folderFor, OwnProcess } from "./own-process.ts"

const commandProgram = fileURLToPath(new URL("./send-command.ts", import.meta.url))

/**
 * Debian's HAProxy with a plain configuration and the strict rules of our driver, controlled over its runtime
 * socket.
 */
export const haproxy: Product = {
  name: "haproxy",
  lacks: {
    "57": "its runtime socket knows no generations; whoever gives orders must fence himself",
  },
  async missing() {
    return (await printed("haproxy", "-v")) === undefined ? "haproxy is not installed" : undefined
  },
  async open(setup, cleanup) {
    const site = new Haproxy(await folderFor(cleanup), setup, cleanup, await freePort())
    await site.begin()
    return site
  },
}

class Haproxy extends OwnProcess implements Site {
  async begin(): Promise<void> {
    await this.#write()
    await writeFile(join(this.dir, "strict.lua"), unnamingProgram)
    await writeFile(join(this.dir, "haproxy.cfg"), this.#configuration())
    const command = ["haproxy", "-W", "-db", "-f", join(this.dir, "haproxy.cfg")]
    await this.run(command, async () => (await this.#send("show info")).includes("Name:"))
  }

  async apply(pools: readonly PoolSetup[], salt?: string): Promise<void> {
    this.use(pools, salt)
    await this.#write()
    await this.#send(this.#commands().join("; "))
  }

  async drain(instance: string): Promise<void> {
    const pool = this.pools.find((one) => one.instances.some(({ id }) => id === instance))
    const server = `${pool?.name}/${instance}`
    await this.#send(`set server ${server} state drain`)
    const { drainDeadline } = this.setup
    if (drainDeadline === undefined) return
    void sleep(drainDeadline).then(() => this.#send(`shutdown sessions server ${server}`))
  }

  async metrics(): Promise<string> {
    return this.#send("show stat")
  }

  controlBy(pools: readonly PoolSetup[]): readonly string[] {
    this.pools = pools
    const bytes = Buffer.from(`prompt\n${this.#commands().join("\n")}\n`).toString("base64")
    return [process.execPath, commandProgram, join(this.dir, "control.sock"), bytes]
  }

  #commands(): readonly string[] {
    return [`set map ${this.#shareMap} now ${this.#share()}`, `set map ${this.#saltMap} now ${this.salt}`]
  }

  get #shareMap(): string {
    return join(this.dir, "share.map")
  }

  get #saltMap(): string {
    return join(this.dir, "salt.map")
  }

  /** The number of users outside the stable pool, of 10,000. */
  #share(): number {
    return Math.round((this.pools[1]?.weight ?? 0) * 100)
  }

  /** Writes the share and the salt with which HAProxy starts again. */
  async #write(): Promise<void> {
    await writeFile(this.#shareMap, `now ${this.#share()}\n`)
    await writeFile(this.#saltMap, `now ${this.salt}\n`)
  }

  #send(line: string): Promise<string> {
    return new Promise((resolve) => {
      const socket = connect({ path: join(this.dir, "control.sock") })
      let text = ""
      socket.on("data", (chunk) => {
        text += String(chunk)
      })
      socket.on("error", () => resolve(""))
      socket.on("close", () => resolve(text))
      socket.write(`${line}\n`)
    })
  }

  #configuration(): string {
    const { headerTimeout, responseTimeout, idleTimeout, sticky, maxInFlight, maxFiles } = this.setup
    const { health, ejection, maxConnectionsPerAddress } = this.setup
    const [stable, canary] = this.pools
    const choose = canary
      ? [
          `http-request set-var(txn.salt) str(now),map(${this.#saltMap})`,
          `http-request set-var(txn.share) str(now),map_str_int(${this.#shareMap},0)`,
          ...(sticky
            ? [
                "http-request set-var(txn.user) req.cook(user)",
                "http-request set-var(txn.user) src if !{ var(txn.user) -m found }",
                "http-request set-var(txn.point) var(txn.user),concat(:,txn.salt),xxh32(0),mod(10000)",
              ]
            : ["http-request set-var(txn.point) rand(10000)"]),
          `use_backend ${canary.name} if { var(txn.point),sub(txn.share) -m int lt 0 } { nbsrv(${canary.name}) gt 0 }`,
        ]
      : []
    const limit =
      maxConnectionsPerAddress === undefined
        ? []
        : [
            "stick-table type ip size 10k expire 1m store conn_cur",
            "tcp-request connection track-sc0 src",
            `tcp-request connection reject if { sc0_conn_cur gt ${maxConnectionsPerAddress} }`,
          ]
    const server = [
      maxInFlight === undefined ? "" : `maxconn ${maxInFlight}`,
      health || ejection
        ? `check inter ${health?.interval ?? ejection?.time}ms rise ${health?.rise ?? 1} fall ${health?.fall ?? 1}`
        : "",
      ejection ? `observe layer7 error-limit ${ejection.after} on-error mark-down` : "",
    ].join(" ")
    const backends = this.pools.map(({ name, instances }) => [
      `backend ${name}`,
      "  balance roundrobin",
      ...(health ? [`  option httpchk GET ${health.path}`, `  timeout check ${health.timeout}ms`] : []),
      ...instances.map(({ id, address }) => `  server ${id} ${address} ${server}`),
    ])
    return [
      "global",
      `  stats socket ${join(this.dir, "control.sock")} mode 600 level admin`,
      `  maxconn ${maxFiles === undefined ? 4_000 : Math.floor((maxFiles - 140) / 2)}`,
      "  hard-stop-after 2s",
      `  lua-load ${join(this.dir, "strict.lua")}`,
      "defaults",
      "  mode http",
      "  timeout connect 2s",
      `  timeout client ${idleTimeout ?? 60_000}ms`,
      `  timeout server ${responseTimeout ?? 60_000}ms`,
      `  timeout http-request ${headerTimeout ?? 10_000}ms`,
      `  timeout http-keep-alive ${idleTimeout ?? 60_000}ms`,
      "  timeout tunnel 1h",
      "  timeout queue 300ms",
      "  option forwardfor",
      "  option redispatch 1",
      "  option idle-close-on-response",
      "  retries 1",
      "  retry-on conn-failure empty-response",
      "  http-reuse safe",
      "  http-error status 503 content-type text/plain string unavailable hdr Retry-After 1",
      "frontend users",
      `  bind 127.0.0.1:${this.address.port}`,
      ...limit.map((line) => `  ${line}`),
      ...strictRules(true),
      ...choose.map((line) => `  ${line}`),
      ...strictResponseRules(true),
      `  default_backend ${stable?.name}`,
      ...backends.flat(),
      "",
    ].join("\n")
  }
}
