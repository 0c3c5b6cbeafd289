import { describe, expect, it } from "vitest"
import type { ComposeContainer } from "../../core/model/compose/model.ts"
import { composeService } from "./services.ts"

const lists = { defaults: [], envFiles: [], environment: [], mounts: [], aliases: [], dependsOn: [] }
const serviceOf = (
  container: Partial<ComposeContainer>,
  facts: Partial<Parameters<typeof composeService>[1]> = {},
) =>
  composeService(
    { name: "db", role: "service", options: {}, ...lists, ...container },
    { ports: [], baseImage: undefined, files: [], read: () => undefined, ...facts },
  )

describe("a service of a Compose file", () => {
  it("has the port on which its database listens, whatever the file publishes", () => {
    expect(serviceOf({ image: "postgres" }, { ports: [5_433] })).toMatchObject({
      definition: { port: 5_432 },
    })
    expect(serviceOf({ image: "postgres", command: "-p 5433" })).toMatchObject({
      definition: { port: 5_433 },
    })
    expect(serviceOf({ image: "valkey/valkey", command: ["--port", "7000"] })).toMatchObject({
      definition: { engine: "redis", port: 7_000 },
    })
  })

  it("takes init scripts from each commit, even if their mount is writable", () => {
    const mounts = [
      { kind: "data", folder: "init", seed: "init", target: "/docker-entrypoint-initdb.d" },
    ] as const
    expect(
      serviceOf({ image: "postgis/postgis:17-3.5", mounts }, { files: ["init/.gitkeep"] }),
    ).toMatchObject({
      definition: { engine: "postgresql", volumes: [] },
      container: { mounts: [{ kind: "commit", path: "init" }] },
    })
  })

  it("keeps data that is declared below /etc", () => {
    const mounts = [{ kind: "data", folder: "mounts/keys", seed: "keys", target: "/etc/vault" }] as const
    expect(serviceOf({ image: "vault", mounts }, { ports: [8_200], files: ["keys/a"] })).toMatchObject({
      definition: { volumes: ["/etc/vault"] },
    })
  })

  it("refuses a declared data file, which it could not keep", () => {
    const mounts = [
      { kind: "data", folder: "mounts/a.db", seed: "a.db", target: "/a.db", isFile: true },
    ] as const
    expect(serviceOf({ image: "search", mounts }, { ports: [80], files: ["a.db"] })).toEqual({
      problem: expect.stringContaining("mount its folder instead"),
    })
  })

  it("has no init scripts if their folder is not committed", () => {
    const mounts = [
      { kind: "data", folder: "init", seed: "init", target: "/docker-entrypoint-initdb.d" },
    ] as const
    expect(serviceOf({ image: "postgres", mounts })).toHaveProperty("container.mounts", [])
  })

  it.for([
    [{ image: "postgres" }, { engine: "none" }, "cannot be copied safely"],
    [{ image: "postgres:$VERSION" }, {}, "depends on VERSION"],
    [{ image: "example/search" }, {}, "expose: [8080]"],
  ] as const)("refuses %j with %j", ([container, facts, problem]) => {
    expect(serviceOf(container, facts)).toEqual({ problem: expect.stringContaining(problem) })
  })
})
