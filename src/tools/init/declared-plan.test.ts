import { describe, expect, it } from "vitest"
import { type Files, nodeImage } from "./compose/product.fixture.ts"
import { planOf } from "./declared-plan.ts"
import { projectOf } from "./detect.fixture.ts"
import type { Plan } from "./plan.ts"
import { type Answers, Questions } from "./questions.ts"

async function planned(files: Files, flags: Answers = {}) {
  const { ask, choices } = new Questions(flags, false)
  const plan = await planOf(projectOf(files), { ask, names: [], hasEngine: true })
  if (!plan || "unfitBecause" in plan) throw new Error("expected a plan without compose")
  return { ...plan, choices }
}

const manifest = { scripts: { start: "node server.js", build: "tsc" }, dependencies: { express: "5" } }
const node = { "package.json": manifest, "server.js": "app.listen(process.env.PORT)" }

describe("a Dockerfile", () => {
  it("gets Alembic's command without the path that the repository has", async () => {
    const { release, otherReleases } = await planned({
      Dockerfile: "FROM python\nWORKDIR /app\nCOPY backend/ .\nCMD uvicorn main:app",
      "requirements.txt": "fastapi\nuvicorn\nalembic\n",
      "backend/main.py": "app = FastAPI()",
      "backend/alembic.ini": "",
      "backend/alembic/versions/1.py": "",
    })
    expect(release).toBeUndefined()
    expect(otherReleases).toContain("python3 -m alembic upgrade head")
  })

  const stale = { ...node, "package-lock.json": "{}", "yarn.lock": "" }
  const stepsOf = ({ build = [] }: Plan): string => JSON.stringify(build)

  it("that builds its own code gets no other build, although it copies an uncommitted file", async () => {
    const Dockerfile =
      'FROM node\nCOPY . .\nCOPY config.json .\nRUN yarn && yarn build\nCMD ["yarn", "start"]'
    expect(stepsOf(await planned({ ...stale, Dockerfile }))).toBe("[]")
  })

  it("that copies the result of a build gets one with its own package manager", async () => {
    const Dockerfile =
      'FROM node\nCOPY package.json yarn.lock ./\nRUN yarn\nCOPY dist dist\nCMD ["yarn", "start"]'
    const steps = stepsOf(await planned({ ...stale, Dockerfile }))
    expect(steps).toContain("yarn")
    expect(steps).not.toContain("npm ci")
  })
})

it.for<[string, Files, string[]]>([
  ["a sample", { "uploads/sample.png": "" }, ["uploads"]],
  ["a sample, in an image", { "uploads/sample.png": "", Dockerfile: nodeImage }, ["/app/uploads"]],
  ["code", { "uploads/route.js": "" }, []],
])("keeps a folder for uploads unless it has code: %s", async ([, files, expected]) => {
  expect((await planned({ ...node, ...files })).data ?? []).toEqual(expected)
})

describe("a Procfile with only a worker", () => {
  const bot = { Procfile: "worker: node bot.js", "bot.js": "" }

  it.for<Files>([{}, node])(
    "is no web server, with or without a start script, and runs once (%#)",
    async (files) => {
      expect(await planned({ ...bot, ...files })).toMatchObject({
        start: "node bot.js",
        worker: { isSingleton: true },
        processes: [],
        choices: [expect.stringContaining("May two copies run at the same time? Chose --copies 1")],
      })
    },
  )

  it("runs twice with --copies 2", async () => {
    expect((await planned(bot, { copies: "2" })).worker).toEqual({ isSingleton: false })
  })
})
