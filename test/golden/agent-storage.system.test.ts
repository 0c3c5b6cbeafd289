// What cdf99f51 and 011670fa (formats 6 and 7) kept outside their store, as recorded by record-format.ts. The
// application wrote the notes "one", "two" and "three". Between the last two, a snapshot was restored in place, which
// does not cover Redis or files.

import { execFileSync, spawnSync } from "node:child_process"
import { chmodSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { assert, describe, expect, it, onTestFinished } from "vitest"
import { artifactFolder } from "../../src/agent/artifacts/artifacts.ts"
import { SnapshotStore } from "../../src/agent/jobs/snapshot-store.ts"
import { recover } from "../../src/cli/local/backup/recover.ts"
import { placeholder } from "../../src/core/model/services.ts"
import { offerBackup, serviceInBackup } from "../../src/data/backup/extract-service.ts"
import { readKey } from "../../src/data/backup/key.ts"
import { Restic } from "../../src/data/backup/restic.ts"
import { offeredProof } from "../../src/data/services/offer.ts"
import { pathOf } from "../../src/data/services/programs.ts"
import { readRecord, serviceHomes } from "../../src/data/services/records.ts"
import { serviceServer } from "../../src/data/services/service-server.ts"
import { openServices } from "../../src/data/services/services.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { DataServer } from "../support/data-server.ts"

const timeout = 180_000
const has = (program: string): boolean => !spawnSync(program, ["--version"]).error

/** Storage names the program that has written it. */
const programs = { db: "/usr/lib/postgresql/15/bin/initdb", cache: "/usr/bin/redis-server" } as const
type Name = keyof typeof programs

const recordings = [
  {
    format: 6,
    urls: {
      db: "postgresql://app:08e8ada6de0d2fcadc7e6ba06bb0f2539b428f38f1738ea6@127.0.0.1:63180/app",
      cache: "redis://:48a448b7117da6ae216165f7f298590468f707476c08e948@127.0.0.1:63182/0",
    },
  },
  {
    format: 7,
    urls: {
      db: "postgresql://app:c0849309857db7cf5a153f7205548bcab31af7d97c72e23e@127.0.0.1:62590/app",
      cache: "redis://:106a7e99aac1975dce7517fb752af8316e0d0c69a8cc5b2f@127.0.0.1:62592/0",
    },
  },
] as const

const canRun = (name: Name): boolean => has("xz") && existsSync(programs[name])

const output = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, {
    encoding: "utf8",
    stdio: "pipe",
    env: { PATH: pathOf("postgresql") ?? process.env.PATH },
  }).trim()
const sql = (url: string, query: string): string => output("psql", "-XqAt", "-c", query, url)
const notesIn: Readonly<Record<Name, (url: string) => string>> = {
  db: (url) => sql(url, "SELECT note FROM orders ORDER BY id"),
  cache: (url) =>
    output("redis-cli", "-e", "-u", url.replace("//:", "//default:"), "lrange", "notes", "0", "-1"),
}
const notes: Readonly<Record<Name, string>> = { db: "one\nthree", cache: "one\ntwo\nthree" }

describe.each(recordings)("format $format", { timeout }, ({ format, urls }) => {
  const key = `a-key-that-protects-only-the-fixture-of-format-${format}`

  for (const name of ["db", "cache"] as const)
    it.skipIf(!canRun(name))(`has a service ${name} that starts with its data, port and login`, async () => {
      const url = await startRecorded(format, name)
      expect(url).toBe(urls[name])
      expect(notesIn[name](url)).toBe(notes[name])
      expect(() => notesIn[name](url.replace("@", "0@"))).toThrow()
    })

  it.skipIf(!canRun("db"))("has a snapshot that is restored in place", async () => {
    const url = await startRecorded(format, "db")
    const server = new DataServer(unpack(format, "snapshots"))
    renameSync(join(server.dir, "snapshots/papi"), join(server.dir, "snapshots/shop"))
    server.variables = { DATABASE_URL: url }
    new DatabaseSync(server.file).close()
    const snapshots = await new SnapshotStore(server.dir, { now: () => 0 }).list("shop")
    expect(snapshots.map(({ before }) => before)).toEqual(["restore", "migration"])

    const id = snapshots[0]?.id ?? ""
    expect(await server.check(id)).toBeUndefined()
    expect((await server.restore(id, true)).failure).toBeUndefined()
    expect(sql(url, "SELECT note, paid FROM orders ORDER BY id")).toBe("one|f\ntwo|f")
    expect(notesInSqlite(server.file)).toBe("one\ntwo")
  })

  it.skipIf(!(canRun("db") && canRun("cache") && !spawnSync("restic", ["version"]).error))(
    "has a backup from which a whole server is recovered",
    async () => {
      const folder = unpack(format, "restic")
      const [dir, keyFile] = [join(folder, "server"), join(folder, "recovery-key")]
      mkdirSync(dir, { mode: 0o711 })
      writeFileSync(keyFile, `export RESTIC_REPOSITORY='${folder}/restic'\nexport RESTIC_PASSWORD='${key}'\n`)

      const rebuilt = await recover({ dir, key: keyFile, engine: "none" })

      expect(rebuilt).toMatchObject({ apps: [{ app: "papi" }], gaps: [], manifest: { gaps: [] } })
      expect(rebuilt?.apps[0]?.configuration.common).toHaveProperty("TOKEN.sealed")
      expect(readFileSync(join(dir, "secrets-key"), "utf8").trim()).toBe(key)
      const data = join(dir, "agent/data/papi/production/data")
      expect(readFileSync(join(data, "upload.txt"), "utf8")).toBe("one\ntwo\nthree\n")
      expect(notesInSqlite(join(data, "app.db"))).toBe("one\nthree")
      const artifacts = artifactFolder(join(dir, "agent/artifacts"))
      expect(rebuilt?.manifest.artifacts).not.toEqual([])
      for (const { digest } of rebuilt?.manifest.artifacts ?? [])
        expect(await artifacts.has(digest)).toBe(true)
      const urlOf = await startServices(join(dir, "agent"))
      for (const name of ["db", "cache"] as const) {
        const url = await urlOf(name)
        expect(new URL(url).password).toBe(new URL(urls[name]).password)
        expect(notesIn[name](url)).toBe(notes[name])
      }

      // One service can also return to it while the server lives.
      const restic = new Restic(readKey(keyFile), join(folder, "restic-cache"))
      const [backup] = await restic.list()
      for (const home of serviceHomes(join(dir, "agent"))) {
        const record = await readRecord(home)
        if (!backup || !record) throw new Error(`${home} has no record, or the fixture no backup`)
        const service = { ...serviceServer(join(dir, "agent"), "none"), home, record }
        const saved = await serviceInBackup(restic, backup, service)
        if (typeof saved === "string") throw new Error(saved)
        await offerBackup(restic, saved, service, new AbortController().signal)
        expect((await offeredProof(home))?.seen?.rows).toBeGreaterThan(0)
      }
    },
  )
})

/** Under root, the files keep their recorded owners. */
function unpack(format: number, archive: string, ...members: readonly string[]): string {
  const folder = testFolder()
  chmodSync(folder, 0o711)
  const file = join(import.meta.dirname, `../fixtures/format-${format}/${archive}.tar.xz`)
  execFileSync("tar", ["--numeric-owner", "-xpJf", file, "-C", folder, ...members])
  return folder
}

async function startRecorded(format: number, name: Name): Promise<string> {
  const urlOf = await startServices(unpack(format, "services", `services/papi/production/${name}`))
  return urlOf(name)
}

/** Starts services as an agent does after a reboot. The function returns the URL that an instance gets for one. */
async function startServices(agentDir: string): Promise<(name: Name) => Promise<string>> {
  const server = serviceServer(agentDir, "none")
  const services = await openServices({ ...server, runsContainers: false, changed: () => undefined })
  onTestFinished(() => services.stopAll(), timeout)
  const instance = await new DataServer(testFolder()).instance("")
  return async (name) => {
    const facts = () => services.list().find(({ spec }) => spec.name === name)
    const spec = facts()?.spec
    assert(spec, `the service ${name} was not found`)
    await expect.poll(() => facts()?.state, { timeout }).toMatch(/ready|failed/)
    expect(facts()).toMatchObject({ app: "papi", state: "ready", isCurrent: true, problem: undefined })
    const policy = { name, definition: spec.definition, variables: { URL: placeholder("url") } }
    const user = { ...instance, run: { ...instance.run, services: [policy] } }
    const value = (await services.connect("papi", user, "instance")).configuration?.values.URL
    return value && "plain" in value ? value.plain : ""
  }
}

function notesInSqlite(file: string): string {
  using db = new DatabaseSync(file)
  return db
    .prepare("SELECT text FROM notes")
    .all()
    .map(({ text }) => text)
    .join("\n")
}
