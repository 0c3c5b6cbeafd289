import { describe, expect, it } from "vitest"
import type { RunPolicy } from "../../../core/model/policy.ts"
import type { ImageSettings, PathKind } from "../../../ports/containers.ts"
import { specOf } from "../../../tools/driver-check/compute-world.ts"
import { layoutOf } from "./image-layout.ts"
import { type ImagePlan, planOf } from "./image-plan.ts"

const passwd =
  "root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\nwww-data:x:33:33::/var/www:/bin/sh\n"

/** In `paths`, a folder ends with a slash, and everything else is a program. */
async function plan(
  image: Partial<ImageSettings>,
  paths: readonly string[] = [],
  run: Partial<RunPolicy> = {},
): Promise<ImagePlan> {
  const settings: ImageSettings = {
    entrypoint: [],
    cmd: ["serve"],
    user: "0",
    env: { PATH: "/usr/local/bin:/usr/bin" },
    ports: [],
    volumes: [],
    workingFolder: "/app",
    healthCheck: undefined,
    ...image,
  }
  const kindOf = async (path: string): Promise<PathKind | undefined> =>
    paths.includes(`${path}/`) ? "folder" : paths.includes(path) ? "program" : undefined
  const layout = await layoutOf({
    settings,
    kindOf,
    read: async () => passwd,
    namesIn: async () => [],
    copy: async () => 0,
  })
  return planOf(layout, specOf("papi-1", `sha256:${"0".repeat(64)}`, { start: "", ...run }).run)
}

it.each<Pick<ImageSettings, "ports" | "env"> & { port: number }>([
  { ports: [], env: {}, port: 8_080 },
  { ports: [], env: { PORT: "4000" }, port: 4_000 },
  { ports: [22, 3_000], env: {}, port: 3_000 },
  { ports: [22, 9_090, 4_567], env: {}, port: 4_567 },
  { ports: [80, 4_000], env: { PORT: "4000" }, port: 4_000 },
  { ports: [80], env: { PORT: "3000" }, port: 80 },
])(
  "chooses port $port from EXPOSE $ports and ENV $env, unless run.env sets PORT",
  async ({ port, ...image }) => {
    expect((await plan(image)).port).toBe(port)
    expect((await plan(image, [], { env: { PORT: "81" } })).port).toBe(81)
  },
)

describe("another command", () => {
  const run = { start: "migrate now" }

  it("goes through an ENTRYPOINT that runs commands", async () => {
    const { command } = await plan({ entrypoint: ["tini", "--"] }, ["/usr/bin/serve"], run)
    expect(command).toEqual(["tini", "--", "migrate", "now"])
  })

  it.each([[["serve"]], [["--port", "80"]], [[]]])(
    "replaces an ENTRYPOINT whose arguments are %j",
    async (cmd) => {
      expect((await plan({ entrypoint: ["/app/shop"], cmd }, [], run)).command).toEqual(["migrate", "now"])
    },
  )

  it.each([
    ["tini -- migrate now", ["migrate", "now"]],
    ["migrate 'two $PORT' '' 'it'\\''s' --port=$PORT", ["migrate", "two $PORT", "", "it's", "--port=8080"]],
    ["echo 'a b'", ["sh", "-c", "echo 'a b'"]],
    ["A='1 2' migrate", ["sh", "-c", "A='1 2' exec migrate"]],
    ["migrate 'a'\nserve", ["sh", "-c", "migrate 'a'\nserve"]],
  ])("gets the ENTRYPOINT once, and a shell only if it needs one: %s", async (start, words) => {
    const { command } = await plan({ entrypoint: ["tini", "--"] }, ["/usr/bin/serve"], { start })
    expect(command).toEqual(["tini", "--", ...words])
  })

  it("is not wrapped again if it begins with the ENTRYPOINT and needs a shell", async () => {
    const { command } = await plan({ entrypoint: ["/entry"] }, ["/usr/bin/serve"], {
      start: "/entry serve $MODE",
    })
    expect(command).toEqual(["sh", "-c", "exec /entry serve $MODE"])
  })

  it("is required if the image has none", async () => {
    await expect(plan({ cmd: [] })).rejects.toThrow("neither CMD nor ENTRYPOINT")
  })
})

describe("the home folder", () => {
  it("is writable", async () => {
    expect((await plan({ user: "node" }, ["/home/node/"])).ordinary).toMatchObject({
      scratch: ["/home/node"],
      caches: [],
    })
  })

  it.each([
    [{ workingFolder: "/home/node/app" }, []],
    [{ env: { PATH: "/home/node/.nvm/bin:/usr/bin" } }, []],
    [{ cmd: ["sh", "-c", "node /home/node/server.js"] }, []],
    [{}, ["/home/node/.local/lib/"]],
  ])("has only writable caches if it holds code: %j %j", async (image, paths) => {
    const { home, ordinary } = await plan({ user: "1000:1000", ...image }, [
      "/home/node/",
      "/home/node/.npm/",
      ...paths,
    ])
    expect(home).toBe("/home/node")
    expect(ordinary).toMatchObject({ scratch: ["/home/node/.npm"], caches: ["/home/node/.cache"] })
  })

  it("stays read-only if it is a document root", async () => {
    expect((await plan({ user: "www-data" }, ["/var/www/"])).ordinary.scratch).toEqual([])
  })
})

it("mounts every VOLUME exactly once, also inside another folder", async () => {
  const volumes = ["/app/data", "/app/data/db", "/app/cache/pages", "/app/log", "/tmp"]
  expect(
    await plan({ volumes }, ["/tmp/", "/app/log/"], { data: ["data"], writable: ["cache"] }),
  ).toMatchObject({
    data: ["data", "/app/data/db", "/app/log"],
    writable: ["cache"],
    ordinary: { scratch: ["/tmp", "/app/cache/pages"] },
  })
})

it("keeps each VOLUME under a private layer, and links only the data files outside them", async () => {
  const run = { privateLayer: true, dataFiles: ["db.sqlite3", "/data/other.db"] } as const
  expect(await plan({ volumes: ["/data"] }, ["/tmp/", "/root/", "/var/cache/"], run)).toMatchObject({
    data: ["/data"],
    ordinary: {
      scratch: [],
      caches: [],
      layer: { links: [{ at: "/app/db.sqlite3", to: "/.immunity-data/__app__db.sqlite3/db.sqlite3" }] },
    },
  })
})
