import { type ChildProcess, execFile, spawn } from "node:child_process"
import { openSync } from "node:fs"
import { chmod, mkdir, readFile, writeFile } from "node:fs/promises"
import { request as requestPlain } from "node:http"
import { request as requestSecure } from "node:https"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { freePort } from "../../conformance/support/program.ts"
import { backend, caddyfile, haproxyConfig, nginxConfig, type Pools } from "./competitors.ts"
import { isInstalled } from "./install.ts"

/**
 * `immunity` is in the middle of a rollout with sticky clients, and so is `immunity-other`, which is another version.
 * `immunity-steady` has one release.
 */
export const proxyNames = [
  "immunity",
  "haproxy",
  "immunity-steady",
  "haproxy-logging",
  "bare-node",
  "nginx",
  "caddy",
  "immunity-mirroring",
  "immunity-other",
] as const
export type ProxyName = (typeof proxyNames)[number]

/** A router in the comparison. */
export type Contestant = { readonly name: string; readonly url: string; readonly pid: number }

type RouterOptions = { readonly program?: string; readonly isAtRest?: boolean }

const immunity = fileURLToPath(new URL("../../bin/immunity", import.meta.url))

/** The backends and all contestants, each in one process with one thread for traffic. */
export class Testbed {
  readonly #dir: string
  readonly #otherProgram: string | undefined
  readonly #children: ChildProcess[] = []

  constructor(dir: string, otherProgram?: string) {
    this.#dir = dir
    this.#otherProgram = otherProgram
  }

  /** Starts the backends. The result starts a proxy, and resolves with undefined if that is not installed. */
  async open(): Promise<(name: ProxyName, isSecure: boolean) => Promise<Contestant | undefined>> {
    const pem = await this.#certificate()
    const pools = await this.#backends()
    return async (name, isSecure) => {
      if (name === "caddy" && !(await isInstalled(name))) return undefined
      if (name === "immunity-other" && this.#otherProgram === undefined) return undefined
      const port = await freePort()
      const pid = await this.#proxy(name, port, pools, isSecure ? pem : undefined)
      const url = `${isSecure ? "https" : "http"}://127.0.0.1:${port}/`
      await untilResponding(url)
      return { name, url, pid }
    }
  }

  async #proxy(name: ProxyName, port: number, pools: Pools, pem: string | undefined): Promise<number> {
    const embedded = [
      ...["router", `--listen=${port}`, `--to=${pools.stable}=90`, `--to=${pools.canary}=10`],
      ...["--sticky=cookie=user", "--skew-protection", ...(pem ? [`--cert=${pem}`, `--key=${pem}`] : [])],
    ]
    switch (name) {
      case "immunity":
        return this.#spawn(immunity, embedded)
      case "immunity-other":
        return this.#spawn(this.#otherProgram ?? immunity, embedded)
      case "immunity-steady":
        return this.#spawn(
          immunity,
          embedded.filter((flag) => !flag.endsWith("=10") && !flag.startsWith("--sticky")),
        )
      case "immunity-mirroring": {
        const sandbox = await freePort()
        this.#spawn(process.execPath, [join(import.meta.dirname, "sandbox.ts"), String(sandbox)])
        return this.#spawn(immunity, [...embedded, `--mirror=${sandbox}`])
      }
      case "haproxy":
      case "haproxy-logging":
        return this.#start("haproxy", ["-db", "-f"], haproxyConfig(port, pools, pem, name !== "haproxy"))
      case "nginx":
        return this.#start("nginx", ["-c"], nginxConfig(this.#dir, port, pools, pem))
      case "caddy":
        return this.#start(
          "caddy",
          ["run", "--adapter", "caddyfile", "--config"],
          caddyfile(port, pools, pem),
        )
      case "bare-node":
        return this.#spawn(process.execPath, [
          join(import.meta.dirname, "bare-proxy.ts"),
          String(port),
          String(pools.stable),
          pem ?? "",
        ])
    }
  }

  /** Starts the backends alone. The result starts an embedded router, by default this checkout's with a 75/25 split. */
  async openForFlags(): Promise<(flags: readonly string[], options?: RouterOptions) => Promise<Contestant>> {
    const { stable, canary } = await this.#backends()
    return async (flags, { program = immunity, isAtRest = false } = {}) => {
      const address = `127.0.0.1:${await freePort()}`
      const pools = isAtRest ? [`${stable}=100`] : [`${stable}=75`, `${canary}=25`]
      const to = pools.map((pool) => `--to=127.0.0.1:${pool}`)
      const pid = this.#spawn(program, ["router", `--listen=${address}`, ...to, ...flags])
      await untilResponding(`http://${address}/`)
      return { name: flags.join(" "), url: `http://${address}/`, pid }
    }
  }

  async #backends(): Promise<{ readonly stable: number; readonly canary: number }> {
    const pools = { stable: await freePort(), canary: await freePort() }
    // The worker of nginx runs as another user.
    await chmod(this.#dir, 0o755)
    await writeFile(join(this.#dir, "large"), "x".repeat(100_000))
    await this.#start("nginx", ["-c"], backend(this.#dir, pools))
    await untilResponding(`http://127.0.0.1:${pools.stable}/`)
    return pools
  }

  async close(): Promise<void> {
    await Promise.all(
      this.#children.map((child) => {
        if (child.exitCode !== null || child.signalCode !== null) return undefined
        const over = new Promise((resolve) => child.once("exit", resolve))
        child.kill("SIGTERM")
        const impatient = setTimeout(() => child.kill("SIGKILL"), 3_000)
        return over.finally(() => clearTimeout(impatient))
      }),
    )
  }

  async #start(program: string, flags: readonly string[], config: string): Promise<number> {
    await mkdir(join(this.#dir, "tmp"), { recursive: true })
    const file = join(this.#dir, `${this.#children.length}.conf`)
    await writeFile(file, config)
    return this.#spawn(program, [...flags, file])
  }

  #spawn(program: string, flags: readonly string[]): number {
    const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin`, HOME: this.#dir, GOMAXPROCS: "1" }
    const child = spawn(program, flags, {
      stdio: ["ignore", openSync(join(this.#dir, "output.log"), "a"), "pipe"],
      env,
    })
    let output = ""
    child.stderr?.on("data", (chunk) => {
      output = (output + chunk).slice(-2_000)
    })
    child.on("exit", (code, signal) => {
      if (signal === null && code !== 0) process.stderr.write(`${program} ended with ${code}: ${output}\n`)
    })
    this.#children.push(child)
    if (child.pid === undefined) throw new Error(`${program} did not start`)
    return child.pid
  }

  async #certificate(): Promise<string> {
    const [cert, key] = [join(this.#dir, "cert.pem"), join(this.#dir, "key.pem")]
    const subject = ["-nodes", "-days", "2", "-subj", "/CN=shop.test", "-keyout", key, "-out", cert]
    await promisify(execFile)("openssl", [
      "req",
      "-x509",
      "-newkey",
      "ec",
      "-pkeyopt",
      "ec_paramgen_curve:prime256v1",
      ...subject,
    ])
    await writeFile(
      join(this.#dir, "both.pem"),
      (await readFile(cert, "utf8")) + (await readFile(key, "utf8")),
    )
    return join(this.#dir, "both.pem")
  }
}

/** Waits until an address responds with 200. Throws after 30 s. */
async function untilResponding(url: string): Promise<void> {
  const request = url.startsWith("https:") ? requestSecure : requestPlain
  const deadline = Date.now() + 30_000
  while (Date.now() < deadline) {
    const status = await new Promise<number | undefined>((resolve) => {
      const outgoing = request(url, { rejectUnauthorized: false, agent: false }, (response) => {
        response.resume()
        resolve(response.statusCode)
      })
      outgoing.on("error", () => resolve(undefined))
      outgoing.end()
    })
    if (status === 200) return
    await new Promise((resolve) => setTimeout(resolve, 50))
  }
  throw new Error(`${url} does not answer`)
}
