import { type ChildProcess, spawn } from "node:child_process"
import { mkdir } from "node:fs/promises"
import { request } from "node:http"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { freePort } from "../../conformance/stage/program.ts"
import { soon } from "../../conformance/stage/waiting.ts"
import type { Router } from "../../src/ports/router.ts"
import { routers } from "../../src/providers/router/index.ts"

/** A router behind the port that the engine uses. */
export type Driven = {
  readonly name: string
  readonly router: Router
  /** The address for users. */
  readonly listen: string
  /** Resolves when a user gets a response. */
  readonly ready: (signal: AbortSignal) => Promise<void>
  /** The folder with the sockets of the embedded router; undefined for others. */
  readonly dir: string | undefined
  readonly close: () => Promise<void>
}

const patience = 30_000

const immunity = fileURLToPath(new URL("../../bin/immunity", import.meta.url))

/** Starts the embedded router with two workers in a process of its own. */
export function startEmbedded(dir: string): ChildProcess {
  return spawn(immunity, ["router", "--dir", dir, "--workers", "2"], {
    stdio: ["ignore", "ignore", "inherit"],
  })
}

export function ended(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve()
    else child.once("exit", () => resolve())
  })
}

export const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`

/** Sends one request on a new connection; returns undefined without a response. */
export function status(address: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    // A router that is killed may never finish its response; `close` or the timeout ends the wait.
    const outgoing = request(`http://${address}/`, { agent: false, timeout: 2_000 }, (response) => {
      response.resume()
      response.on("end", () => resolve(response.statusCode))
      response.on("close", () => resolve(undefined))
    })
    outgoing.on("timeout", () => outgoing.destroy())
    outgoing.on("error", () => resolve(undefined))
    outgoing.end()
  })
}

const usersOf = (listen: string) => () =>
  soon(`an answer at ${listen}`, async () => (await status(listen)) === 200, patience)

async function embedded(parent: string): Promise<Driven> {
  const dir = join(parent, "embedded")
  await mkdir(dir)
  const child = startEmbedded(dir)
  const router = routers.embedded({ dir })
  const isThere = () =>
    router.state(AbortSignal.timeout(1_000)).then(
      () => true,
      () => false,
    )
  await soon("the router", isThere, patience)
  const listen = await freeAddress()
  return {
    name: "embedded",
    router,
    listen,
    ready: usersOf(listen),
    dir,
    close: async () => {
      child.kill("SIGTERM")
      await ended(child)
    },
  }
}

async function haproxy(parent: string): Promise<Driven> {
  const router = await routers.haproxy({ dir: join(parent, "haproxy") })
  const listen = await freeAddress()
  return {
    name: "haproxy",
    router,
    listen,
    ready: usersOf(listen),
    dir: undefined,
    close: async () => {
      const { pid } = await router.state()
      await router.close()
      if (pid !== undefined) process.kill(pid, "SIGKILL")
    },
  }
}

export const drivers = [embedded, haproxy]
