// Follows "Move from a translated file" in docs/deploy/compose.md, from the kind of file that the init of 0.4.0 wrote.
import { execFile } from "node:child_process"
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { build } from "rolldown"
import { afterAll, expect, it, onTestFinished } from "vitest"
import { parse, stringify } from "yaml"
import { slowMinute } from "../../src/testing/wait.ts"
import { blocks } from "../manual/pages.ts"
import { Cluster } from "../support/cluster.ts"
import { postgresMajor, standInPostgres } from "../support/stand-in-databases.ts"
import { step } from "../support/steps.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = postgresMajor ? await dockerWithStandIns() : undefined
afterAll(() => engine?.close())

const patience = { timeout: 5 * slowMinute, interval: 2_000 }

const composeFile = `services:
  web:
    build: .
    ports: ["80:8000"]
    env_file: .env
    environment: { SESSION_SECRET: committed }
    volumes: ["receipts:/app/receipts", "./uploads:/app/uploads"]
    depends_on: [db]
  migrate: { build: ., command: node server.mjs migrate, env_file: .env, depends_on: [db] }
  db:
    image: postgres:${postgresMajor}
    environment: { POSTGRES_USER: papi, POSTGRES_PASSWORD: "\${DB_PASSWORD}" }
    volumes: ["rows:/var/lib/postgresql/data"]
volumes: { receipts: , rows: }
`

/** Its health check needs the database, also after that has moved. */
const translated = ([sandbox, production]: readonly number[]) => `version: 1
app: papi
build: { dockerfile: Dockerfile }
release: { run: node server.mjs migrate }
services:
  db:
    engine: postgresql:${postgresMajor}
    variables:
      DATABASE_URL: "postgres://\${user}:\${password}@\${host}:\${port}/\${database}"
run:
  health: { path: /orders }
  env: { PORT: "8000" }
  config: env
  data: [/app/receipts, /app/uploads, { file: /app/notes.db }]
regions:
  - { name: sandbox, listen: ${sandbox}, sticky: sessions }
  - { name: production, listen: ${production}, size: 2, sticky: sessions }
`

/** The example on the page that contains `words`, for the application of this test. */
function example(words: string): string {
  const found = blocks.find(({ file, code }) => file === "docs/deploy/compose.md" && code.includes(words))
  if (!found) throw new Error(`the page has no example with "${words}"`)
  return found.code.replaceAll("shop", "papi")
}

it.skipIf(!engine)(
  "the move to compose keeps rows, files and secrets",
  { timeout: 30 * slowMinute },
  async () => {
    if (!engine) return
    await standInPostgres(engine.socket, `postgres:${postgresMajor}`)
    const cluster = await Cluster.open(2, translated, {
      args: ["--engine", engine.socket],
      app: mkdtempSync(`${engine.folder()}/empty-`),
    })
    onTestFinished(async () => void (await cluster.close()), 6 * slowMinute)
    const env = {
      ...process.env,
      PATH: `${resolve("bin")}:${process.env.PATH}`,
      DOCKER_HOST: `unix://${engine.socket}`,
      IMMUNITY_DIR: cluster.plane.options.dir,
      IMMUNITY_SERVER: cluster.url,
    }
    /** Runs commands in the clone, and agrees to each question. */
    async function run(commands: string): Promise<string> {
      const script = commands.replace(
        /^immunity (config|services (apply|import)|maintenance) .*/gm,
        "$& --yes",
      )
      const options = { env, cwd: cluster.repository, timeout: patience.timeout }
      const { stdout, stderr } = await promisify(execFile)("bash", ["-ec", script], options)
      return stdout + stderr
    }
    const status = () => run("immunity status papi || true")
    const get = async (path: string) => (await fetch(`http://127.0.0.1:${cluster.ports[2]}${path}`)).json()
    const edit = (name: string, change: (text: string) => string) => {
      const file = join(cluster.repository, name)
      writeFileSync(file, change(readFileSync(file, "utf8")))
    }
    const { regions } = parse(translated(cluster.ports.slice(1)))

    await step("the translated file is live", async () => {
      const input = fileURLToPath(import.meta.resolve("../get-your-data-back/application.ts"))
      const { output } = await build({ input, platform: "node", external: "pg-native", write: false })
      cluster.serve()
      const first = cluster.commit("Open", "none", {
        "compose.yml": composeFile,
        ".env.example": "DB_PASSWORD=changeme\nDATABASE_URL=postgres://papi:changeme@db/papi\n",
        Dockerfile: 'FROM node:24\nWORKDIR /app\nCOPY . .\nEXPOSE 8000\nCMD ["node", "server.mjs"]\n',
        "server.mjs": output[0].code,
        "migrations/1.sql": "CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY, item text, note text)",
      })
      await cluster.add()
      await cluster.climb(first, "succeeded")
      await get("/orders?item=tea&note=before")
      await run("immunity run papi --region production -- sh -c 'echo photo >uploads/a; echo note >notes.db'")
    })

    await step("steps 1 to 4", async () => {
      await run(example("old-immunity.yaml").replace("immunity init", "$& --no-trial"))
      edit("immunity.yaml", (text) => {
        const keys = parse(text)
        keys.compose.services.web.data = [{ file: "/app/notes.db" }]
        return stringify({
          ...keys,
          regions,
        })
      })
      edit("production.env", (text) =>
        text
          .replace(/(?<=^web\.SESSION_SECRET=)\S+/m, "the-present-secret")
          .replace(/^DATABASE_URL=.*/m, "web.$&\nmigrate.$&"),
      )
      await run(example('production.env --reason "Move'))
      await expect.poll(status, patience).toMatch(/\.c1 is live in production/)
      expect(await run(`${example("immunity validate").trim()} || true`)).toMatch(
        /volumes\/receipts.*move folder \/app\/receipts to NEW/,
      )
      edit("immunity.yaml", (text) => text + example("move folder"))
    })

    const moved = cluster.commit("Run the Compose file", "none")
    for (const region of ["sandbox", "production"])
      await step(`step 6 in ${region}`, async () => {
        await expect.poll(status, patience).toContain(`to ${region}, because it moves the service db`)
        const commands = example("services export").replaceAll("production", region).trim()
        expect(await status()).toContain(commands.replaceAll("\n", " && "))
        await run(`cd ..\n${commands}`)
      })

    await step("a rollback across the move, and step 7", async () => {
      await cluster.climb(moved, "succeeded")
      await get("/orders?item=jam&note=after")
      await run("immunity rollback papi --reason Test --yes")
      await cluster.quiet()
      expect(await status()).toMatch(/\.c1 is live in production/)
      expect(await get("/orders")).toHaveLength(2)
      await run("immunity lock release papi --reason Test --yes")
      edit("immunity.yaml", (text) => stringify({ ...parse(text), accept: undefined }))
      await cluster.climb(
        cluster.commit("End the move", "none"),
        "succeeded",
        cluster.plane,
        patience.timeout,
      )
      expect(await get("/orders")).toEqual([
        ["tea", "before"],
        ["jam", "after"],
      ])
      expect(await get("/receipts")).toEqual(["jam", "tea"])
      const script = "cat uploads/a notes.db; test $SESSION_SECRET = the-present-secret"
      expect(await run(`immunity run papi --region production --service web -- sh -c '${script}'`)).toContain(
        "photo\nnote\n",
      )
    })
  },
)
