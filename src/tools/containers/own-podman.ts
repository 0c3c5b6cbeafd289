import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { createHash } from "node:crypto"
import { closeSync, mkdirSync, openSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { freeNetwork } from "./free-network.ts"
import type { StartedEngine } from "./started-engine.ts"

/**
 * The lock for changes to the host's firewall, by the name that newer Podmans use. Podman 4.3 locks a file of
 * its own settings instead, so two engines would change one chain at once and fail.
 */
const networkLock = "/run/lock/netavark.lock"

/** A Podman with storage, settings and a network of its own. */
export class OwnPodman implements StartedEngine {
  readonly logFile: string
  readonly command: readonly [string, ...string[]]
  readonly env: NodeJS.ProcessEnv
  readonly #dir: string
  readonly #runc: string | undefined
  #service: ChildProcess | undefined

  constructor(dir: string, runc: string | undefined, before: readonly string[]) {
    this.#dir = dir
    this.#runc = runc
    this.logFile = join(dir, "service.log")
    const own = ["podman", "--root", join(dir, "root"), "--runroot", join(dir, "run")] as const
    const [first, ...others] = before
    this.command = first === undefined ? own : [first, ...others, ...own]
    this.env = {
      ...process.env,
      CONTAINERS_CONF: join(dir, "containers.conf"),
      CONTAINERS_REGISTRIES_CONF: join(dir, "registries.conf"),
      // Podman searches Debian's package database for its helpers on every request for its version.
      DPKG_ADMINDIR: dir,
    }
  }

  get socket(): string {
    return join(this.#dir, "podman.sock")
  }

  get ended(): boolean {
    return this.#service === undefined || this.#service.exitCode !== null || this.#service.signalCode !== null
  }

  async launch(): Promise<void> {
    const network = ownNetwork()
    mkdirSync(join(this.#dir, "net"), { recursive: true, mode: 0o700 })
    mkdirSync(dirname(networkLock), { recursive: true })
    symlinkSync(networkLock, join(this.#dir, "net", "netavark.lock"))
    writeFileSync(join(this.#dir, "containers.conf"), configuration(this.#dir, network.name, this.#runc))
    writeFileSync(join(this.#dir, "registries.conf"), registries)
    writeFileSync(join(this.#dir, "net", `${network.name}.json`), JSON.stringify(network))
    const log = openSync(this.logFile, "a", 0o600)
    const [file, ...before] = this.command
    const args = [...before, "system", "service", "--time", "0", `unix://${this.socket}`]
    this.#service = spawn(file, args, { env: this.env, stdio: ["ignore", log, log] })
    this.#service.on("error", () => undefined)
    closeSync(log)
  }

  end(): void {
    const [file, ...before] = this.command
    const { env } = this
    spawnSync(file, [...before, "rm", "--force", "--all", "--time", "0"], { env, stdio: "ignore" })
    this.#service?.kill("SIGTERM")
  }
}

/** Allows local registries without TLS, as Docker does. */
const registries = `unqualified-search-registries = []
[[registry]]
prefix = "127.0.0.1"
location = "127.0.0.1"
insecure = true
`

/** Settings that work without systemd, with both versions of cgroups, and beside other engines. */
const configuration = (dir: string, network: string, runc: string | undefined): string => `[engine]
${runc === undefined ? "" : 'runtime = "runc"'}
cgroup_manager = "cgroupfs"
lock_type = "file"
events_logger = "file"
tmp_dir = "${dir}/tmp"
[network]
network_config_dir = "${dir}/net"
default_network = "${network}"
default_subnet_pools = [{ base = "${freeNetwork().subnet}", size = 27 }]
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]
`

function ownNetwork() {
  const { bridge, subnet, gateway } = freeNetwork()
  return {
    // Firewall chains are named after the network: with equal names, one engine would remove the other's.
    name: bridge,
    id: createHash("sha256").update(bridge).digest("hex"),
    driver: "bridge",
    network_interface: bridge,
    created: new Date().toISOString(),
    subnets: [{ subnet, gateway }],
    ipv6_enabled: false,
    internal: false,
    dns_enabled: false,
    ipam_options: { driver: "host-local" },
  }
}
