import { existsSync, globSync, readFileSync } from "node:fs"
import { afterAll, describe, expect, it } from "vitest"
import { realDocker } from "../../../../test/support/engine.ts"
import {
  mongodbPrograms,
  standInMariadb,
  standInMongodb,
  standInRedis,
} from "../../../../test/support/stand-in-databases.ts"
import { until } from "../../../testing/wait.ts"
import { composeServiceOn, type Release } from "./compose.fixture.ts"

const engine = await realDocker()
afterAll(() => engine?.close())

const initScripts = [{ kind: "commit", path: "init", target: "/docker-entrypoint-initdb.d" }] as const

describe.skipIf(!engine)("other services of a Compose file", { timeout: 600_000 }, () => {
  if (!engine) return

  it.skipIf(!existsSync("/usr/sbin/mariadbd"))(
    "recovers MariaDB with the accounts of its init scripts, although its root password is random",
    async () => {
      const image = "mariadb:11"
      await standInMariadb(engine.socket, image)
      const release: Release = {
        container: { image, mounts: initScripts },
        env: {
          MYSQL_RANDOM_ROOT_PASSWORD: "1",
          MYSQL_DATABASE: "shop",
          MYSQL_USER: "web",
          MYSQL_PASSWORD: "first",
          MYSQL_HOST: "elsewhere",
        },
        files: {
          "init/1.sql": `CREATE TABLE notes (text text); INSERT INTO notes VALUES ('seed'); CREATE ROLE reading;
CREATE USER reader IDENTIFIED BY 'of-reader'; GRANT SELECT ON shop.* TO reader; GRANT reading TO reader;`,
        },
      }
      const db = await composeServiceOn(engine, release)
      const query = (login: string, sql: string) =>
        db.fromNetwork(image, `mariadb -h db ${login} -N shop -e "${sql}"`)
      await db.ready()
      await query("-uweb -pfirst", "INSERT INTO notes VALUES ('new')")
      await db.restartAs({ ...release, env: { ...release.env, MYSQL_PASSWORD: "second" } })
      await db.ready()
      expect(await db.recover()).toBe("dump")
      for (const login of ["-uweb -psecond", "-ureader -pof-reader"])
        expect(await query(login, "SELECT * FROM notes")).toBe("seed\nnew")
      expect(await db.load(await db.dump())).toMatchObject({ seen: { tables: 1, rows: 2 } })
      expect(db.console("SELECT COUNT(*) AS notes FROM notes").stdout).toBe("notes\n2\n")
    },
  )

  it.skipIf(!existsSync("/usr/bin/redis-server"))(
    "recovers Redis, and refuses a setting with which it would start empty",
    async () => {
      const image = "redis:7"
      await standInRedis(engine.socket, image)
      const withOptions = (options: string): Release => ({
        container: {
          image,
          command: ["sh", "-c", `exec redis-server --requirepass "$$SECRET" --protected-mode no ${options}`],
        },
        env: { SECRET: "$PASSWORD" },
        secrets: { PASSWORD: "of redis" },
      })
      const db = await composeServiceOn(engine, withOptions(""))
      const command = (words: string) => db.fromNetwork(image, `redis-cli -h db -a 'of redis' ${words}`)
      await db.ready()
      await command("set job 1")
      expect(await db.recover()).toBe("dump")
      await db.restartAs(withOptions("--appendonly yes"))
      await db.becomes({
        state: "ready",
        problem: expect.stringContaining("keys in the database 0 is missing"),
      })
      expect(await command("get job")).toBe("1")
      await db.load(await db.dump())
      expect(db.console("get job\nconfig get appendonly").stdout).toBe("1\nappendonly\nyes\n")
    },
  )

  it.skipIf(!mongodbPrograms.every(existsSync))(
    "recovers MongoDB, alone and as a replica set that its health check initiates",
    async () => {
      const image = "mongo:5"
      await standInMongodb(engine.socket, image)
      const release: Release = {
        container: { image, mounts: initScripts },
        env: {
          MONGO_INITDB_ROOT_USERNAME: "root",
          MONGO_INITDB_ROOT_PASSWORD: "first",
          MONGO_INITDB_DATABASE: "shop",
        },
        files: {
          "init/1.js":
            'db.notes.insertOne({}); db.createUser({ user: "web", pwd: "web", roles: ["readWrite"] })',
        },
      }
      const db = await composeServiceOn(engine, release)
      const run = (url: string, code: string) =>
        db.fromNetwork(image, `mongo --quiet '${url}' --eval '${code}'`)
      await db.ready()
      await run("mongodb://web:web@db/shop", "db.notes.insertOne({})")
      await db.restartAs({ ...release, env: { ...release.env, MONGO_INITDB_ROOT_PASSWORD: "it's" } })
      await db.ready()
      expect(await db.recover()).toBe("dump")
      for (const url of ["mongodb://web:web@db/shop", "mongodb://root:it%27s@db/shop?authSource=admin"])
        expect(await run(url, "db.notes.countDocuments({})")).toBe("2")
      expect(db.console('db.getSiblingDB("shop").notes.countDocuments({}) * 111').stdout).toContain("222")
      await db.services().stopAll()

      // The check passes without effect before the real server listens, and fails when it first reaches that.
      const test = `mongo --host db --eval 1 || { sleep 10; exit 0; }
[ -e /tmp/reached ] || { touch /tmp/reached; exit 1; }
mongo --quiet --eval "rs.status().ok || rs.initiate({ _id: 'rs', members: [{ _id: 0, host: 'db:27017' }] })"`
      const set = await composeServiceOn(engine, {
        container: { image, command: "--replSet rs", health: { test } },
      })
      const inSet = (code: string) =>
        set.fromNetwork(image, `mongo --quiet 'mongodb://db/shop?replicaSet=rs' --eval '${code}' | tail -n 1`)
      await set.ready()
      await until("the election", async () => (await inSet("db.isMaster().ismaster")) === "true")
      expect(await inSet("db.notes.insertOne({}).acknowledged")).toBe("true")
      expect(await set.recover()).toBe("dump")
      expect(await inSet("db.notes.countDocuments({})")).toBe("1")
    },
  )

  it("runs another image with its files, fills its volume from the image, and waits for its health check", async () => {
    const server = `const fs = require("node:fs"); fs.appendFileSync("/own/starts", fs.readFileSync("/etc/search/mark"))
process.on("SIGTERM", () => process.exit()); setTimeout(() => fs.writeFileSync("/tmp/healthy", ""), 2000)
require("node:http").createServer((_, response) => response.end(fs.readFileSync("/own/starts") + fs.existsSync("/tmp/healthy"))).listen(7700)`
    const Dockerfile = `FROM ${engine.base.slice(7)}\nCOPY server.js ./\nCOPY --chown=app starts /own/\nUSER app\nCMD ["node", "server.js"]\n`
    const built = await engine.build(
      { Dockerfile, "server.js": server, starts: "image-" },
      undefined,
      "Dockerfile",
    )
    const withMark = (mark: string): Release => ({
      built: { id: built.kind === "built" ? built.digest : built.because, from: "node:24" },
      container: {
        health: { test: ["node", "-e", 'fs.statSync("/tmp/healthy")'] },
        mounts: [
          { kind: "data", folder: "own", target: "/own" },
          { kind: "commit", path: "settings", target: "/etc/search", isReadOnly: true },
          { kind: "tmpfs", target: "/tmp" },
        ],
      },
      files: { "settings/mark": mark },
    })
    const search = await composeServiceOn(engine, withMark("a"))
    const page = async () =>
      (
        await fetch(`http://127.0.0.1:${(await search.local()).record.port}`, {
          headers: { connection: "close" },
        })
      ).text()
    await search.ready()
    expect(await page()).toBe("image-atrue")
    await search.release(withMark("b"))
    await search.becomes({ isCurrent: true, problem: expect.stringContaining("has changed /etc/search") })
    await search.restartAs(withMark("b"))
    await search.ready()
    expect(await search.recover()).toBe("files")
    expect(await page()).toBe("image-abbtrue")
  })

  it("keeps what it has written into a committed file when its settings change", async () => {
    const server = `fs.appendFileSync("/accounts", "+" + process.env.ACCOUNT); process.on("SIGTERM", process.exit)
if (process.env.ACCOUNT === "ann") { fs.chmodSync("/accounts", 0o600); fs.chownSync("/accounts", 999, 999) }
http.createServer((_, response) => response.end()).listen(7700)`
    const Dockerfile = `FROM ${engine.base.slice(7)}\n`
    const built = await engine.build({ Dockerfile }, undefined, "Dockerfile")
    const releaseOf = (ACCOUNT: string, accounts: string): Release => ({
      built: { id: built.kind === "built" ? built.digest : built.because, from: "node:24" },
      container: {
        command: ["node", "-e", server],
        mounts: [{ kind: "commit", path: "accounts", target: "/accounts" }],
      },
      env: { ACCOUNT },
      files: { accounts },
    })
    const login = await composeServiceOn(engine, releaseOf("ann", "first"))
    const accounts = async () => {
      await login.ready()
      return engine.command("exec", login.container(), "node", "-p", 'fs.readFileSync("/accounts", "utf8")')
    }
    await login.ready()
    await login.restartAs(releaseOf("bob", "first"))
    expect(await accounts()).toMatch(/^first\+ann\+bob/)
    const facts = 'const { mode, uid } = fs.statSync("/accounts"); [mode.toString(8), uid].join()'
    expect(engine.command("exec", login.container(), "node", "-p", facts).trim()).toBe("100600,999")
    await login.restartAs(releaseOf("eve", "second"))
    expect(await accounts()).toMatch(/^second\+eve/)
    const copies = globSync(`${login.home}/storage/data/replaced/*/0-accounts`)
    expect(copies.map((file) => readFileSync(file, "utf8"))).toEqual([
      expect.stringMatching(/^first\+ann\+bob/),
    ])
  })
})
