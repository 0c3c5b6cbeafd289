import { execFileSync } from "node:child_process"
import { onInterruption } from "../../src/tools/demo/on-interruption.ts"

/** Simulated hosts: network namespaces that share a bridge. */
export class Hosts {
  readonly count: number
  readonly #id = process.pid % 100_000
  readonly #net: string
  #isDown = () => {}

  private constructor(count: number) {
    this.count = count
    this.#net = `10.213.${process.pid % 250}`
  }

  /** The reason why they are not available here; undefined when they are. */
  static impossible(): string | undefined {
    if (process.platform !== "linux") return `namespaces are Linux's; this is ${process.platform}`
    if (process.getuid?.() !== 0) return "only root can make network namespaces"
    const name = `imm-try-${process.pid}`
    try {
      ip("netns", "add", name)
      try {
        execFileSync("nsenter", [`--net=/run/netns/${name}`, "true"], { stdio: "pipe" })
        ip("link", "add", `imt${process.pid % 100_000}`, "type", "bridge")
        ip("link", "del", `imt${process.pid % 100_000}`)
      } finally {
        ip("netns", "del", name)
      }
    } catch (error) {
      return `network namespaces cannot be made here: ${error instanceof Error ? error.message.split("\n").at(-1) : error}`
    }
    return undefined
  }

  static up(count: number): Hosts {
    const hosts = new Hosts(count)
    hosts.#isDown = onInterruption(() => hosts.#takeDown())
    ip("link", "add", hosts.#bridge, "type", "bridge")
    ip("addr", "add", `${hosts.gateway}/24`, "dev", hosts.#bridge)
    ip("addr", "add", `${hosts.clientAddress}/24`, "dev", hosts.#bridge)
    ip("link", "set", hosts.#bridge, "up")
    for (let i = 0; i < count; i++) {
      const space = hosts.#space(i)
      ip("netns", "add", space)
      ip("link", "add", hosts.#cable(i), "type", "veth", "peer", "name", "eth0", "netns", space)
      ip("link", "set", hosts.#cable(i), "master", hosts.#bridge, "up")
      for (const args of [
        ["link", "set", "lo", "up"],
        ["addr", "add", `${hosts.address(i)}/24`, "dev", "eth0"],
        ["link", "set", "eth0", "up"],
        ["route", "add", "default", "via", hosts.gateway],
      ])
        ip("-n", space, ...args)
    }
    return hosts
  }

  /** The address of the machine with the control plane and the router. */
  get gateway(): string {
    return `${this.#net}.1`
  }

  address(host: number): string {
    return `${this.#net}.${11 + host}`
  }

  /** The arguments that run a command on a host. */
  on(host: number): readonly string[] {
    return ["nsenter", `--net=/run/netns/${this.#space(host)}`]
  }

  /** Like `on`, with a process table of its own, which lasts until its last process has exited. */
  isolatedOn(host: number): readonly string[] {
    const init = '"$@"; while kill -0 -1 2>/dev/null; do sleep 1; done'
    return [...this.on(host), "unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", init, "init"]
  }

  /** Cuts the link of a host: packets are lost without an error. */
  partition(host: number): void {
    ip("link", "set", this.#cable(host), "down")
  }

  heal(host: number): void {
    ip("link", "set", this.#cable(host), "up")
  }

  /** Drops all packets between a host and the control plane's machine. Hosts still reach each other. */
  isolateFromControlPlane(host: number, isIsolated: boolean): void {
    ip("-n", this.#space(host), "route", isIsolated ? "add" : "del", "blackhole", this.gateway)
  }

  /** A source address for clients, which that isolation does not affect. */
  get clientAddress(): string {
    return `${this.#net}.2`
  }

  /** The host receives everything, but all that it sends is lost. */
  mute(host: number): void {
    this.#filter(host, "-A")
  }

  unmute(host: number): void {
    this.#filter(host, "-D")
  }

  #filter(host: number, what: "-A" | "-D"): void {
    const [file = "", ...before] = this.on(host)
    const args = [...before, "iptables", "-w", what, "OUTPUT", "-o", "eth0", "-j", "DROP"]
    execFileSync(file, args, { stdio: "pipe" })
  }

  down(): void {
    this.#takeDown()
    this.#isDown()
  }

  #takeDown(): void {
    for (let i = 0; i < this.count; i++) {
      quietly(() => ip("link", "del", this.#cable(i)))
      quietly(() => ip("netns", "del", this.#space(i)))
    }
    quietly(() => ip("link", "del", this.#bridge))
  }

  get #bridge(): string {
    return `imb${this.#id}`
  }

  #cable(host: number): string {
    return `imv${this.#id}-${host}`
  }

  #space(host: number): string {
    return `imm${this.#id}-${host}`
  }
}

const ip = (...args: readonly string[]): void => void execFileSync("ip", args, { stdio: "pipe" })

function quietly(act: () => void): void {
  try {
    act()
  } catch {
    // Already removed.
  }
}
