// Each folder of the corpus is a small project of one shape. To accept a changed plan, run Vitest with --update.

import { readdirSync } from "node:fs"
import { join, resolve } from "node:path"
import { describe, expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { linesOf } from "./compose/configuration.ts"
import type { Candidate } from "./compose/files.ts"
import { proposalFor } from "./compose/product.fixture.ts"
import { tableOf } from "./compose/table.ts"
import { type Circumstances, planOf } from "./declared-plan.ts"
import { projectOf } from "./detect.fixture.ts"
import { pipelineFile } from "./pipeline-file.ts"
import type { Plan } from "./plan.ts"
import { type Line, textOf } from "./production-env.ts"
import { type Project, projectIn } from "./project.ts"
import { type Answers, Questions } from "./questions.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist, configurationLines } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"
import { ownAddressOf } from "./variables/own-address.ts"

const corpus = resolve("test/fixtures/projects")
const shapes = readdirSync(corpus, { withFileTypes: true }).flatMap((entry) =>
  entry.isDirectory() ? entry.name : [],
)

const address = ownAddressOf(undefined, 8102)

async function choose(shape: string, flags: Answers = {}, others: Partial<Circumstances> = {}) {
  const project = projectIn(join(corpus, shape))
  const questions = new Questions(flags, false)
  const chosen = await planOf(project, { ask: questions.ask, names: ["shop"], hasEngine: true, ...others })
  if (!chosen) throw new Error(`${shape} has no plan`)
  return { project, chosen, choices: questions.choices }
}

function asPlan(chosen: Candidate | Plan | undefined): Plan {
  if (!chosen || "unfitBecause" in chosen) throw new Error("expected a plan without compose")
  return chosen
}

const fileOf = (plan: Plan): string =>
  pipelineFile({ ...plan, app: "shop", test: undefined, config: "env", ports: [8101, 8102] })

async function planned(...args: Parameters<typeof choose>) {
  const { chosen, ...others } = await choose(...args)
  return { ...others, plan: asPlan(chosen), file: fileOf(asPlan(chosen)) }
}

function describePlan(project: Project, plan: Plan) {
  const file = fileOf(plan)
  const lines = configurationLines(plan, catalogOf(scopeOf(project, plan), plan), address)
  expect(readPolicy(file, { file: "immunity.yaml" })).toMatchObject({ warnings: [] })
  return { file, lines, table: [], notes: [...(plan.leftOut ?? []), ...plan.notes] }
}

function describeProduct(project: Project, { files }: Candidate) {
  const { file, proposal, services, policy, configuration, warnings } = proposalFor(project, {}, files)
  const table = tableOf(proposal, services, policy, configuration)
  return { file, lines: linesOf(configuration.values), table, notes: warnings }
}

it.for(shapes)("plans %s as its snapshot says", async (shape) => {
  const { project, chosen, choices } = await choose(shape)
  const { file, lines, table, notes } =
    "unfitBecause" in chosen ? describeProduct(project, chosen) : describePlan(project, chosen)
  const isRandom = ({ comment }: Line): boolean => comment === "generated"
  const output = [
    ...choices,
    ...table.filter(Boolean),
    ...notes.map((note) => `! ${note}`),
    ...lines.map((line) => `production.env: ${isRandom(line) ? `${line.name} is generated` : textOf(line)}`),
  ]

  expect([file, ...table, ...notes].join()).not.toContain("committed-secret")
  // The address of a service has the password that the Compose file gives it.
  expect(lines.filter(({ value, isSecret }) => !isSecret && value?.includes("committed-secret"))).toEqual([])
  await expect(file + output.map((line) => `## ${line}\n`).join("")).toMatchFileSnapshot(
    join(corpus, `${shape}.yaml`),
  )
})

it.for([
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

describe("where a Compose file cannot run", () => {
  const noCompose = { noComposeBecause: "of --no-services" }

  it("takes the Dockerfile, keeps its volumes, and names what is left out", async () => {
    const { plan } = await planned("compose-web-worker-migration", {}, noCompose)
    expect(plan).toMatchObject({ start: { dockerfile: "Dockerfile" }, data: ["/app/invoices"] })
    expect(plan.notes).toContain(
      "compose.yaml is not run, because of --no-services, so the file lacks its commands, variables and mounts, db, cache",
    )
    expect(plan.leftOut).toEqual(
      ["worker", "scheduler", "migrate"].map(
        (name) => `the service ${name} of the Compose file does not run`,
      ),
    )
  })

  it("takes the image of the service that a flag names", async () => {
    const { plan } = await planned("compose-frontend-and-api", { service: "api" }, noCompose)
    expect([plan.start, plan.leftOut]).toMatchObject([
      { context: "api" },
      ["the service frontend of the Compose file does not run"],
    ])
  })

  it("names the possible answers if a flag has another", async () => {
    await expect(planned("compose-frontend-and-api", { service: "db" }, noCompose)).rejects.toThrow(
      '--service "db" is not possible here; use api or frontend',
    )
  })
})

it("keeps a Compose file without an engine, but says that it replaces a Dockerfile by processes", async () => {
  const { chosen } = await choose("compose-web-worker-migration", {}, { hasEngine: false })
  expect(chosen).toMatchObject({ files: ["compose.yaml"] })
  const { plan } = await planned("dockerfile-with-sqlite-or-server", {}, { hasEngine: false })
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
    const plan = asPlan(
      await planOf(project, { ask: new Questions({}, false).ask, names: [], hasEngine: true }),
    )
    return plan.notes.some((note) => note.includes("logging.basicConfig("))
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
] as const)("chooses whom an image trusts about HTTPS if %s names gunicorn", async ([, files, expected]) => {
  const project = projectOf({ Dockerfile: "FROM python\nCOPY . .\nCMD ./start", start: "", ...files })
  const plan = asPlan(
    await planOf(project, { ask: new Questions({}, false).ask, names: [], hasEngine: true }),
  )
  expect(plan.start).toMatchObject({ dockerfile: "Dockerfile" })
  expect(plan.env.FORWARDED_ALLOW_IPS).toBe(expected)
})
