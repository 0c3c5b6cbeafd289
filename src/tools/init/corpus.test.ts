// Each folder of the corpus is a small project of one shape. To accept a changed plan, run Vitest with --update.

import { readdirSync } from "node:fs"
import { join, resolve } from "node:path"
import { expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { readCompose } from "./compose/read.ts"
import { planOf } from "./declared-plan.ts"
import { projectOf } from "./detect.fixture.ts"
import { pipelineFile } from "./pipeline-file.ts"
import { projectIn } from "./project.ts"
import { Questions } from "./questions.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist, configurationLines } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"

const corpus = resolve("test/fixtures/projects")
const shapes = readdirSync(corpus, { withFileTypes: true }).flatMap((entry) =>
  entry.isDirectory() ? entry.name : [],
)

async function planned(shape: string, flags = {}, hasEngine = true) {
  const project = projectIn(join(corpus, shape))
  const questions = new Questions(flags, false)
  const plan = await planOf(project, { ask: questions.ask, names: ["shop"], hasEngine })
  if (!plan) throw new Error(`${shape} has no plan`)
  const file = pipelineFile({ ...plan, app: "shop", test: undefined, config: "env", ports: [8101, 8102] })
  return { project, plan, file, choices: questions.choices }
}

it.for(shapes)("plans %s as its snapshot says", async (shape) => {
  const { project, plan, file, choices } = await planned(shape)
  const lines = configurationLines(plan, catalogOf(scopeOf(project, plan), plan), 8102)
  const output = [
    ...choices,
    ...plan.notes.map((note) => `! ${note}`),
    ...lines.map(({ name, text, isSecret }) => `production.env: ${isSecret ? `${name} is generated` : text}`),
  ]

  expect(readPolicy(file, { file: "immunity.yaml" })).toMatchObject({ warnings: [] })
  expect(file + JSON.stringify(lines)).not.toContain("committed-secret")
  await expect(file + output.map((line) => `## ${line}\n`).join("")).toMatchFileSnapshot(
    join(corpus, `${shape}.yaml`),
  )
})

it.for(shapes.filter((shape) => shape.startsWith("compose-")))(
  "loses no service or volume of %s",
  async (shape) => {
    const { project, plan, file } = await planned(shape)
    const files = plan.leftOut ? plan.by.split(" and ") : ["compose.yaml"]
    const compose = readCompose(project, files)
    if ("problem" in compose) throw new Error(compose.problem)
    const text = [file, ...plan.notes].join("\n").replaceAll("-", "_")
    const isDatabase = (name: string) => plan.services?.some(({ declaredAs }) => declaredAs?.name === name)
    for (const { name, mounts } of compose.services.filter((one) => !isDatabase(one.name))) {
      expect(text).toContain(name)
      for (const { source = "/missing", target } of mounts)
        expect(
          [source, target].some((part) => text.includes(part.replaceAll("-", "_"))),
          target,
        ).toBe(true)
    }
  },
)

it.for([
  [
    "compose-frontend-and-api",
    { service: "frontend" },
    /output: "web".*paths: { \/api: { app: shop-api, strip: true } }/s,
  ],
  ["compose-of-servers-only", { database: "postgresql" }, /db: postgresql/],
  ["compose-web-worker-migration", { from: "source" }, /^start: "npm start" +# from package.json$/m],
  [
    "dockerfile-in-subfolder",
    { data: "/srv/photos" },
    /uploads".*\n +- "\/srv\/photos" +# from your answer\n(?! +-)/,
  ],
] as const)("lets a flag answer a question about %s", async ([shape, flags, expected]) => {
  const { file, choices } = await planned(shape, flags)
  expect(file).toMatch(expected)
  expect(choices.join()).not.toContain(`--${Object.keys(flags)[0]}`)
})

it("names the possible answers if a flag has another", async () => {
  await expect(planned("compose-frontend-and-api", { service: "db" })).rejects.toThrow(
    '--service "db" is not possible here; use api or frontend',
  )
})

it("keeps a Compose file without an engine, but says that it replaces a Dockerfile by processes", async () => {
  expect((await planned("compose-web-worker-migration", {}, false)).file).toMatch(/worker:.*invoices/s)
  const { plan } = await planned("dockerfile-with-sqlite-or-server", {}, false)
  expect([plan.start, plan.notes.at(-1)]).toEqual([
    "npm start",
    expect.stringMatching(/^Dockerfile is not used/),
  ])
})

it("refuses to go on without a Compose file that it cannot read", async () => {
  const project = projectOf({ Dockerfile: "FROM node\nCOPY . .\nCMD node .", "compose.yaml": "services: [" })
  const { ask } = new Questions({}, false)
  await expect(planOf(project, { ask, names: [], hasEngine: true })).rejects.toThrow(
    /compose.yaml, line 1.*--from Dockerfile/,
  )
})

it("asks for no variable that the image sets, except for its secret", async () => {
  const { project, plan } = await planned("dockerfile-in-subfolder")
  expect([plan.variables, checklist(plan, catalogOf(project, plan), true)]).toEqual([["SECRET_KEY"], []])
})

it.for([
  ["source", {}],
  ["an image", { Dockerfile: "FROM python\nCOPY . .\nCMD gunicorn shop.wsgi" }],
] as const)("says how to make Django print its errors, from %s", async ([, files]) => {
  const hasNote = async (logging: string) => {
    const project = projectOf({
      ...files,
      "manage.py": "",
      "requirements.txt": "django\n",
      "shop/wsgi.py": "",
      "shop/settings.py": `INSTALLED_APPS = []\n${logging}`,
    })
    const plan = await planOf(project, { ask: new Questions({}, false).ask, names: [], hasEngine: true })
    return plan?.notes.some((note) => note.includes("logging.basicConfig("))
  }
  expect(await hasNote("")).toBe(true)
  expect(await hasNote('LOGGING = {"handlers": {"file": {"class": "logging.FileHandler"}}}')).toBe(true)
  expect(await hasNote('LOGGING = {"handlers": {"out": {"class": "logging.StreamHandler"}}}')).toBe(false)
  expect(await hasNote("import logging; logging.basicConfig()")).toBe(false)
})

it.for([
  ["its requirements", { "requirements.txt": "django\ngunicorn==23\n" }, "*"],
  ["its Dockerfile", { Dockerfile: "FROM python\nCOPY . .\nRUN pip install gunicorn\nCMD ./start" }, "*"],
  ["nothing", {}, undefined],
  [
    "a Dockerfile with its own setting",
    { Dockerfile: "FROM python\nCOPY . .\nENV FORWARDED_ALLOW_IPS=10.0.0.1\nCMD gunicorn shop.wsgi" },
    undefined,
  ],
  [
    "a Compose file with its own setting",
    {
      "compose.yaml":
        "services: { web: { build: ., ports: [80], command: gunicorn shop.wsgi, environment: [FORWARDED_ALLOW_IPS=10.0.0.1] } }",
    },
    "10.0.0.1",
  ],
] as const)("chooses whom an image trusts about HTTPS if %s names gunicorn", async ([, files, expected]) => {
  const project = projectOf({ Dockerfile: "FROM python\nCOPY . .\nCMD ./start", start: "", ...files })
  const plan = await planOf(project, { ask: new Questions({}, false).ask, names: [], hasEngine: true })
  expect(plan?.start).toMatchObject({ dockerfile: "Dockerfile" })
  expect(plan?.env.FORWARDED_ALLOW_IPS).toBe(expected)
})
