import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { engineSockets, findEngine } from "./find-engine.ts"

it("looks only where DOCKER_HOST points, and otherwise at the usual sockets", () => {
  expect(engineSockets({ DOCKER_HOST: "unix:///srv/engine.sock" })).toEqual(["/srv/engine.sock"])
  expect(() => engineSockets({ DOCKER_HOST: "ssh://builder" })).toThrow("DOCKER_HOST is ssh://builder")
  expect(engineSockets({ DOCKER_HOST: "", XDG_RUNTIME_DIR: "/run/user/7" })).toEqual([
    "/var/run/docker.sock",
    "/run/podman/podman.sock",
    "/run/user/7/docker.sock",
    "/run/user/7/podman/podman.sock",
  ])
})

it("skips sockets without an engine, and names them if none is left", async () => {
  const dir = testFolder()
  const [missing, stale, live] = [join(dir, "missing"), join(dir, "stale"), join(dir, "live")]
  writeFileSync(stale, "")
  const engine = createServer((_, response) => response.end("{}")).listen(live)
  onTestFinished(() => void engine.close())
  await once(engine, "listening")

  expect(await findEngine([missing, stale, live])).toBe(live)
  await expect(findEngine([missing, stale])).rejects.toThrow(
    `none responds at ${missing}, ${stale} (ECONNREFUSED). Install Docker`,
  )
})
