import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { promisify } from "node:util"
import { errorText } from "../../lib/error-text.ts"
import { dockerEngine } from "../../providers/containers/index.ts"
import { removeFolder } from "../demo/leftovers.ts"
import { onInterruption } from "../demo/on-interruption.ts"
import { OwnDocker } from "./own-docker.ts"
import { OwnPodman } from "./own-podman.ts"
import type { StartedEngine } from "./started-engine.ts"

/** A temporary container engine that leaves nothing behind. */
export type OwnEngine = Pick<StartedEngine, "socket" | "command" | "env"> & {
  readonly kind: "podman" | "docker"
  /** Removes the engine's containers, images, mounts and folder; blocks until that is done. */
  readonly close: () => void
}

const run = promisify(execFile)

/**
 * Starts an engine with its own storage, network and socket in `dir`, an absolute path that must not exist
 * yet. Podman, or Docker with IMMUNITY_OWN_ENGINE=docker. `before`: a command prefix.
 */
export async function startEngine(
  dir: string,
  before: readonly string[] = [],
): Promise<OwnEngine | { readonly impossible: string }> {
  const kind = process.env.IMMUNITY_OWN_ENGINE === "docker" ? "docker" : "podman"
  if (process.getuid?.() !== 0)
    return { impossible: `starting a temporary ${kind} requires root; run this as root` }
  const program = kind === "docker" ? "dockerd" : "podman"
  if ((await found(program)) === undefined)
    return {
      impossible: `${program} is not installed; install it with scripts/setup.sh ${kind === "docker" ? "docker" : "containers"}`,
    }
  const engine =
    kind === "docker" ? new OwnDocker(dir, before) : new OwnPodman(dir, await found("runc"), before)
  const { socket, command, env } = engine
  const takeDown = () => {
    engine.end()
    removeFolder(dir)
  }
  const isDown = onInterruption(takeDown)
  const close = () => {
    takeDown()
    isDown()
  }
  try {
    await engine.launch()
    await untilResponding(engine)
    return { kind, socket, command, env, close }
  } catch (error) {
    const output = lastLine(engine.logFile)
    close()
    const because = errorText(error)
    return { impossible: `${program} failed to start: ${because} ${output}`.trim() }
  }
}

async function untilResponding(engine: StartedEngine): Promise<void> {
  const { socket } = engine
  const containers = dockerEngine({ socket, owner: "nobody" })
  for (let tries = 0; ; tries++) {
    const problem = await containers.version(AbortSignal.timeout(5_000)).then(
      () => undefined,
      (error: unknown) => error,
    )
    if (problem === undefined) return
    if (tries > 600 || engine.ended) throw problem
    await new Promise((resolve) => setTimeout(resolve, 50))
  }
}

function lastLine(file: string): string {
  try {
    return readFileSync(file, "utf8").trim().split("\n").at(-1) ?? ""
  } catch {
    return ""
  }
}

async function found(program: string): Promise<string | undefined> {
  const { stdout } = await run("sh", ["-c", `command -v ${program}`]).catch(() => ({ stdout: "" }))
  return stdout.trim() || undefined
}
