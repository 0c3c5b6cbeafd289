import { afterAll, describe, expect, it } from "vitest"
import { realEngine } from "../../../../test/support/engine.ts"
import { canIsolate, init } from "./trial.fixture.ts"

const engine = await realEngine()
afterAll(() => engine?.close())

const create = (...tables: readonly string[]) =>
  `new (require("node:sqlite").DatabaseSync)("/data/shop.db").exec(${JSON.stringify(
    tables.map((table) => `CREATE TABLE IF NOT EXISTS ${table} (id);`).join(""),
  )})`

/** The image creates two tables when it starts. Its base has no npm, so a script stands in for `npm run migrate`. */
const shop = (migration: string) => ({
  Dockerfile: `FROM ${engine?.base}
WORKDIR /app
COPY . .
RUN ["node", "-e", "require('fs').chmodSync('npm', 0o755)"]
ENV PATH=/app:$PATH
VOLUME /data
CMD ["node", "server.js"]`,
  npm: '#!/usr/bin/node\nrequire("./up.js")\n',
  "package.json": { scripts: { start: "node server.js", migrate: "node up.js" } },
  "up.js": migration,
  "server.js": `${create("orders", "users")}
require("http").createServer((_, response) => response.end()).listen(process.env.PORT)
process.on("SIGTERM", () => process.exit())`,
})

describe.skipIf(!canIsolate || !engine)("an image that migrates when it starts", () => {
  it("gets a release command that creates the same tables, with a trial and bridges", async () => {
    const { file, stdout } = await init(shop(create("orders", "users")), { engine: engine?.socket })
    expect(file.release).toEqual({ run: "npm run migrate", copy: { bridge: true } })
    expect(stdout).toMatch(/This file works.*Each migration is first tried on a copy/s)
  })

  it.for([
    ["keeps a history of its own", create("orders", "users", "migrations")],
    ["leaves a table to the start", create("orders")],
    ["fails", `${create("orders", "users")}; process.exit(1)`],
  ] as const)("gets a warning instead if the project's command %s", async ([, migration]) => {
    const { file, stdout } = await init(shop(migration), { engine: engine?.socket })
    expect(file.release).toBeUndefined()
    expect(stdout).toMatch(/This file works.*its migrations get no trial and no snapshot/s)
  })
})
