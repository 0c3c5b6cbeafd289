import { execFile } from "node:child_process"
import { chmodSync, chownSync, existsSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { afterAll, beforeAll, describe, it } from "vitest"
import { until } from "../../src/testing/wait.ts"
import { type OwnEngine, startEngine } from "../../src/tools/containers/own-engine.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { ControlPlane } from "../support/control-plane.ts"
import { fetchedPrograms } from "../support/fetched.ts"
import { progress } from "../support/steps.ts"
import { imageUser, story } from "./story.ts"

const run = promisify(execFile)
const dockerCompose = join(fetchedPrograms("compose", "IMMUNITY_COMPOSE"), "docker-compose")

/** A folder that the image's user owns. */
function folderFor(dir: string, name: string): string {
  const folder = join(dir, name)
  mkdirSync(folder)
  chownSync(folder, imageUser, imageUser)
  return folder
}

/** One container with control plane, agent, router and instances. */
async function alone(engine: OwnEngine, dir: string): Promise<object> {
  const data = folderFor(dir, "alone")
  const [port = 0, listen = 0] = await freePorts(2)
  const [file, ...before] = engine.command
  const command = (...args: readonly string[]) => run(file, [...before, ...args], { env: engine.env })
  const closed = "--read-only --tmpfs /tmp --cap-drop all --security-opt no-new-privileges".split(" ")
  const where = ["--network", "host", "--volume", `${data}:${data}`]
  const args = ["serve", "--dir", data, "--port", String(port)]
  await command("run", "--detach", "--name", "alone", ...closed, ...where, "localhost/immunity", ...args)
  const plane = new ControlPlane({ dir: data, port })
  const meanwhile = async () => undefined
  const found = await story({ plane, repository: join(data, "repository"), listen, meanwhile })
  const began = performance.now()
  await command("stop", "--time", "30", "alone")
  const { stdout } = await command("inspect", "--format", "{{.State.ExitCode}}", "alone")
  if (stdout.trim() !== "0") throw new Error(`SIGTERM ended it with ${stdout.trim()}, not 0`)
  return { ...found, stoppedMs: Math.round(performance.now() - began) }
}

/** The containers of compose.yaml; control plane and agent are replaced while users come in. */
async function composed(engine: OwnEngine, dir: string): Promise<object> {
  const data = folderFor(dir, "composed")
  const [port = 0, listen = 0] = await freePorts(2)
  // The owner of the socket decides who may use the engine; here its group does, as with Docker.
  chmodSync(engine.socket, 0o660)
  const env = {
    ...process.env,
    DOCKER_HOST: `unix://${engine.socket}`,
    COMPOSE_PROJECT_NAME: "immunity-test",
    IMMUNITY_DIR: data,
    IMMUNITY_PORT: String(port),
    IMMUNITY_DB_PASSWORD: "a p@ssword/of #its own",
    ENGINE_SOCKET: engine.socket,
    ENGINE_GROUP: "0",
  }
  const compose = (...args: readonly string[]) =>
    run(dockerCompose, ["--file", "deploy/compose.yaml", ...args], { env })
  const plane = new ControlPlane({ dir: data, port })
  const instances = async () =>
    (await plane.call<readonly { readonly id: string }[]>("GET", "/v1/apps/shop/servers")).map(({ id }) => id)
  const meanwhile = async () => {
    const before = await instances()
    await compose("up", "--detach", "--force-recreate", "--no-deps", "control-plane", "agent")
    await until("the next control plane", () => plane.call("GET", "/v1/apps"))
    const after = await instances()
    if (after.join() !== before.join()) throw new Error(`instances were replaced: ${before} by ${after}`)
  }
  try {
    await compose("up", "--detach")
    return await story({ plane, repository: join(data, "repository"), listen, meanwhile })
  } catch (error) {
    progress((await compose("logs", "--tail", "20")).stdout)
    throw error
  } finally {
    await compose("down", "--volumes")
  }
}

describe("the images take an application through a bad commit", () => {
  let dir: string
  let engine: Awaited<ReturnType<typeof startEngine>>

  beforeAll(async () => {
    dir = temporaryFolder("immunity-image")
    engine = await startEngine(join(dir, "engine"))
    if ("impossible" in engine) return
    const { stdout } = await run("node", ["scripts/image.ts", "--engine", engine.socket])
    progress(stdout.trim())
  })

  afterAll(() => {
    if ("close" in engine) engine.close()
    removeFolder(dir)
  })

  it("in one container", async ({ skip }) => {
    if ("impossible" in engine) return skip(engine.impossible)
    progress(JSON.stringify(await alone(engine, dir)))
  })

  it("in the containers of compose.yaml", async ({ skip }) => {
    if ("impossible" in engine) return skip(engine.impossible)
    skip(!existsSync(dockerCompose), "there is no Docker Compose; scripts/setup.sh image fetches it")
    progress(JSON.stringify(await composed(engine, dir)))
  })
})
