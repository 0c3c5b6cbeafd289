import { expect, it } from "vitest"
import { planFor, projectOf } from "../detect.fixture.ts"
import { textOf } from "../production-env.ts"
import { catalogOf } from "./catalog.ts"
import { checklist, configurationLines } from "./checklist.ts"
import { ownAddressOf } from "./own-address.ts"
import { readsIn } from "./reads.ts"

const local = ownAddressOf(undefined, 8102)

it.each([
  ["const a = process.env.A_B", false, undefined],
  ["connect({ a: process.env.A_B, b: 1 })", false, undefined],
  ['process.env.A_B || "x"', true, "x"],
  ['process.env.A_B ?? ""', false, ""],
  ["if (process.env.A_B) start()", true, undefined],
  ['const { A_B = "x" } = process.env', true, "x"],
  ['configService.get<string>("A_B")', false, undefined],
  ["createEnv({\n  A_B: z.string().optional(),\n  runtime: process.env.A_B })", true, undefined],
  ['import { A_B } from "$env/static/private"', false, undefined],
  ['os.environ["A_B"]', false, undefined],
  ['os.getenv("A_B", "x")', true, "x"],
  ['config("A_B", cast=int)', false, undefined],
  ['env.bool("A_B", default=True)', true, "True"],
  ["class Production(AppSettings):\n    a_b: list[str] = ['*']\n", true, "['*']"],
  [
    'class Settings(BaseSettings):\n    b: str\n    class Config:\n        env_prefix = "a_"\n',
    false,
    undefined,
  ],
  ['ENV.fetch("A_B") { "x" }', true, "x"],
  ["getenv('A_B') ?: 'x'", true, "x"],
  ['os.Getenv("A_B")', false, undefined],
])("reads the variable in %j", (source, isOptional, fallback) => {
  expect(readsIn(source)).toMatchObject([{ name: "A_B", isOptional, fallback }])
})

const express = (dependencies: object, source: string, files: Record<string, string> = {}) => ({
  "package.json": { scripts: { start: "node server.js" }, dependencies },
  "server.js": `${source}\napp.listen(process.env.PORT)`,
  ...files,
})

const connections = (files: Parameters<typeof planFor>[0]) =>
  planFor(files)?.services?.map(({ name, variables }) => [
    name,
    ...variables.map((one) => `${one.name} ${one.part}`),
  ])

it.each([
  [
    "a URL",
    express(
      { pg: "8" },
      "process.env.DATABASE_URL; process.env.TEST_DATABASE_URL; process.env.CAN_DROP_DATABASE",
    ),
    [["postgresql", "DATABASE_URL url"]],
  ],
  [
    "a name that only the call explains",
    express({ mongoose: "8" }, "mongoose.connect(process.env.STORE)"),
    [["mongodb", "STORE url"]],
  ],
  [
    "an example's scheme",
    express({ ioredis: "5" }, "process.env.QUEUE", { ".env.example": "QUEUE=redis://cache:6379\r\n" }),
    [["redis", "QUEUE url"]],
  ],
  [
    "a driver's options",
    express(
      { mysql2: "3" },
      "createPool({ host: process.env.H1, user: process.env.U1, database: process.env.DB_NAME })",
    ),
    [["mysql", "H1 host", "U1 user", "DB_NAME database"]],
  ],
  [
    "the image in a Compose file",
    express({ pg: "8", mysql2: "3" }, "process.env.DB_HOST", {
      "compose.yaml": "services:\n  db:\n    image: mariadb:11\n",
    }),
    [["mysql", "DB_HOST host"]],
  ],
  [
    "the keys of its settings",
    express({ mysql2: "3" }, "db = { HOST: getEnv('HOST'), DATABASE: getEnv('DATABASE') }"),
    [["mysql", "HOST host", "DATABASE database"]],
  ],
  [
    "a schema's annotation",
    express({ pg: "8" }, "convict({ host: { env: 'DB_HOST' }, file: { env: 'DB_FILENAME' } })"),
    [["postgresql", "DB_HOST host"]],
  ],
  ["nothing for a SQLite file", express({ sqlite3: "5" }, "process.env.DATABASE_URL"), []],
])("finds a database by %s", (_, files, expected) => {
  expect(connections(files)).toEqual(expected)
})

it("lists what production needs, and never an example's secret", () => {
  const files = express(
    { pg: "8" },
    `process.env.DATABASE_URL; process.env.JWT_SECRET || "public"; sign(process.env.JWT_EXPIRES_IN); page(process.env.PAGE_SIZE)
new Stripe(process.env.STRIPE_KEY); process.env.LOG_LEVEL ?? "info"; process.env.npm_package_version`,
    {
      ".env.example":
        "DATABASE_URL=postgres://me:mine@localhost/dev\nJWT_EXPIRES_IN=30d\nSTRIPE_KEY=sk_1\nUNUSED=1",
      "README.md": "Set these:\n```\nPAGE_SIZE = 8\n```",
    },
  )
  const known = planFor(files)
  expect(known && checklist(known, catalogOf(projectOf(files)), true)).toEqual([
    expect.stringContaining("its own empty PostgreSQL, and Immunity sets DATABASE_URL."),
    expect.stringContaining("To use an existing database"),
    expect.stringMatching(/^It also reads STRIPE_KEY, which the trial left unset/),
  ])
  expect(known && configurationLines(known, catalogOf(projectOf(files)), local).map(textOf)).toEqual([
    "JWT_EXPIRES_IN=30d   # as in .env.example",
    "PAGE_SIZE=8   # as in README.md",
    expect.stringMatching(/^JWT_SECRET=[\da-f]{64} +# generated/),
  ])
})

it("does not turn on what an example file leaves empty and a README explains", () => {
  const files = express({}, "const header = process.env.REMOTE_USER_HEADER", {
    ".env.example": "REMOTE_USER_HEADER=",
    "README.md": 'To let a proxy sign users in:\n```\nREMOTE_USER_HEADER = "HTTP_X_USER"\n```',
  })
  const known = planFor(files)
  expect(known && configurationLines(known, catalogOf(projectOf(files)), local)).toEqual([])
})

it("leaves the database out of a URL to which the application appends it", () => {
  const files = express({ mongoose: "8" }, "mongoose.connect(`$" + "{process.env.MONGO_URI}/shop`)")
  const known = planFor(files)
  expect(known && configurationLines(known, [], local).map(textOf)).toContainEqual(
    expect.stringMatching(/MONGO_URI=mongodb:\/\/HOST:27017 /),
  )
})

it("selects production mode in a project that defaults to development", () => {
  const source = `app = Flask(__name__)
app.config.from_object({"development": Development, "production": Production}[os.getenv("FLASK_CONFIG", "development")])
app.debug = os.getenv("DEBUG", "true") == "true"
signs_everyone_in = os.getenv("DEVELOPMENT_MODE", "True") == "True"`
  expect(planFor({ "requirements.txt": "flask", "app.py": source })?.env).toMatchObject({
    FLASK_CONFIG: "production",
    DEBUG: "false",
    DEVELOPMENT_MODE: "False",
  })
})

it("gives the application's own addresses and its allowed hosts the domain", () => {
  const examples = { APP_URL: "http://localhost:3000/app", CORS_ORIGINS: "[]", ALLOWED_HOSTS: "a b" }
  const files = express({}, "", {
    ".env.example": Object.entries(examples)
      .map((entry) => entry.join("="))
      .join("\n"),
  })
  const known = planFor(files)
  const plan = known && { ...known, variables: Object.keys(examples) }
  const lines =
    plan &&
    configurationLines(plan, catalogOf(projectOf(files), plan), ownAddressOf("shop.example.com", 8102))
  expect(lines?.map((line) => textOf(line).replace("   # from the domain", ""))).toEqual([
    "APP_URL=https://shop.example.com/app   # all regions; from the domain",
    `CORS_ORIGINS='["https://shop.example.com"]'`,
    "ALLOWED_HOSTS='shop.example.com localhost 127.0.0.1'",
  ])
})
