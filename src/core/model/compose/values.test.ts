// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's templates
import { describe, expect, it } from "vitest"
import type { ComposeContainer } from "./model.ts"
import { resolveContainer } from "./values.ts"

const api = (more: Partial<ComposeContainer>): ComposeContainer => ({
  ...{ name: "api", role: "instance", defaults: [], envFiles: [], environment: [] },
  ...{ mounts: [], aliases: [], dependsOn: [], options: {}, ...more },
})

describe("the values of a container", () => {
  const container = api({
    defaults: [{ name: "LEVEL", value: "info" }],
    envFiles: [{ path: "common.env", entries: [{ name: "SIZE", value: "1" }] }, { path: ".env" }],
    environment: [
      { name: "DB", value: "/data/app.db" },
      { name: "LOG", value: "${LEVEL}" },
    ],
  })

  it("lets no stored value override environment", () => {
    const { env } = resolveContainer(container, { DB: "dev.db", SIZE: "2", LEVEL: "debug" })
    expect(env).toEqual({ DB: "/data/app.db", SIZE: "2", LEVEL: "debug", LOG: "debug" })
  })

  it("applies an override only to the service that it names", () => {
    const { env } = resolveContainer(container, {
      "api.DB": "/data/new.db",
      "web.SIZE": "3",
      "file.key": "x",
    })
    expect(env).toEqual({ DB: "/data/new.db", SIZE: "1", LOG: "info" })
  })

  it("does not read a value as a template", () => {
    expect(resolveContainer(container, { LEVEL: "pa$$word ${DB}" }).env.LOG).toBe("pa$$word ${DB}")
  })

  it("reports a variable without a value, and stops for a required one or a missing file", () => {
    expect(resolveContainer(api({ command: "run ${A} ${B:-b}" }), {})).toMatchObject({
      command: ["run", "b"],
      unset: ["A"],
    })
    expect(() => resolveContainer(api({ user: "${A:?}" }), {})).toThrow("api requires the variable A")
    const mounts = [
      { kind: "value", key: "file.db.txt", source: "db.txt", target: "/run/secrets/db" },
    ] as const
    expect(() => resolveContainer(api({ mounts }), {})).toThrow("--secret file.db.txt")
  })
})
