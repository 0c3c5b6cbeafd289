import { readFileSync } from "node:fs"
import ts from "typescript"
import { expect, it } from "vitest"
import { isMap, isScalar, isSeq, parseDocument } from "yaml"
import { type Described, pipelineFile } from "../src/tools/init/pipeline-file.ts"
import { generateWithDefaults } from "./generate-defaults.ts"
import { declarable, initFile } from "./init-file.ts"

type Values = {
  readonly [Field in keyof Required<Described>]: readonly [Described[Field], ...Described[Field][]]
}

/** The values of everything that `init` can find, the plainest first. A new field must be added to compile. */
const values: Values = {
  app: ["papi"],
  start: ["node server.js", { static: "dist" }, { dockerfile: "Dockerfile", context: "web", target: "app" }],
  by: [undefined, "compose.yaml"],
  sources: [undefined],
  leftOut: [undefined, ["a proxy"]],
  otherApplications: [undefined],
  paths: [undefined, [{ prefix: "/api", strip: true, file: "vite.config.js" }]],
  host: [undefined, "shop.example"],
  notify: [undefined, { webhook: "alerts" }],
  sibling: [undefined, "papi-api"],
  preset: [undefined],
  programs: [undefined, ["bin"]],
  buildLoadsSettings: [undefined],
  dataFiles: [undefined, ["/app/shop.db"]],
  ports: [[8101, 8102]],
  env: [{}, { NODE_ENV: "production" }],
  test: [undefined, "npm test"],
  browser: [undefined, true],
  config: [undefined, "env"],
  copiesData: [undefined, true],
  notCopiedBecause: [undefined, "MySQL cannot be copied"],
  keepFor: [undefined, "1h"],
  root: [undefined, ".."],
  folder: [undefined, "web"],
  packages: [undefined, ["ui"]],
  listen: [undefined, { options: ["--port $PORT"] }],
  isConjecture: [undefined, true],
  release: [undefined, "migrate"],
  otherReleases: [undefined, ["upgrade"]],
  processes: [
    undefined,
    [
      { name: "worker", start: "work", isSingleton: false },
      { name: "clock", start: "tick", isSingleton: true },
    ],
  ],
  exports: [undefined, { HOST: "$HOSTNAME" }],
  build: [undefined, [{ run: "npm ci" }]],
  afterBuild: [undefined, [{ run: "collect" }]],
  buildEnv: [undefined, { CI: "1" }],
  buildConfig: [undefined, ["LEVEL"]],
  variables: [undefined, ["API_KEY"]],
  guessedVariables: [undefined, ["API_KEY"]],
  services: [undefined, [{ name: "postgresql", variables: [], isFixed: true }], declarable],
  externalBecause: [undefined, "of --no-services"],
  engineFor: [undefined],
  health: [undefined, "/", "/up"],
  healthHost: [undefined, "shop.example"],
  worker: [undefined, { isSingleton: false }, { isSingleton: true }],
  singleton: [undefined, { scope: "region", because: "it locks" }, { scope: "server", because: "it locks" }],
  data: [undefined, ["data"]],
  hasSqlite: [undefined, true],
  writable: [undefined, ["tmp"]],
  drift: [undefined, "report"],
  readsForwardedFor: [undefined, true],
  isFrontend: [undefined, true],
  explore: [
    undefined,
    { services: [], env: {} },
    { services: ["postgresql"], env: { DATABASE_URL: "{{postgresql}}" } },
  ],
  doubts: [undefined, ["it may not listen"]],
}

/** The keys of the files for every pair of values. */
function keysThatInitWrites(): ReadonlySet<string> {
  const fields = Object.entries(values)
  const plainest = Object.fromEntries(fields.map(([field, [first]]) => [field, first])) as Described
  const changes = fields.flatMap(([field, all]) => all.slice(1).map((value) => ({ [field]: value })))
  const files = changes.flatMap((one) =>
    changes.map((other) => pipelineFile({ ...plainest, ...one, ...other })),
  )
  return keysOfAll(files)
}

const keysOfAll = (files: readonly string[]): ReadonlySet<string> =>
  new Set([...new Set(files)].flatMap((file) => keysIn(parseDocument(file).contents, "")))

/** Paths such as `run.keepFor`. `init` quotes all free text, so a plain value is an option, as in `drift=report`. */
function keysIn(node: unknown, path: string): readonly string[] {
  if (isSeq(node)) return [path, ...node.items.flatMap((item) => keysIn(item, path))]
  if (isMap(node)) return node.items.flatMap(({ key, value }) => keysIn(value, `${path}.${key}`))
  return isScalar(node) && node.type === "PLAIN" && !path.endsWith(".name")
    ? [path, `${path}=${node.source}`]
    : [path]
}

it("the simulated files have every key and option that init can write", () => {
  const plans = Array.from({ length: 200 }, (_, seed) => generateWithDefaults(seed + 1).apps).flat()
  const simulated = keysOfAll(
    plans.flatMap((plan) => (plan.init ? initFile(plan, plan.init, [{ webhook: "alerts" }]) : [])),
  )
  const missing = [...keysThatInitWrites()].filter((key) => !simulated.has(key))
  expect(missing, "add a trait for each in sim/init-file.ts, and model its effects").toEqual([])
})

it("the sample projects make init write every key that its source names", () => {
  const written = new Set([...keysThatInitWrites()].flatMap((key) => key.split(/[.=]/)))
  const named: string[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node))
      named.push(...(node.text.replace(/#.*/, "").match(/\w+(?=:( |$))/g) ?? []))
    const [key] =
      ts.isCallExpression(node) && /^(section|list)$/.test(node.expression.getText()) ? node.arguments : []
    if (key && ts.isStringLiteral(key)) named.push(key.text)
    ts.forEachChild(node, visit)
  }
  const file = "src/tools/init/pipeline-file.ts"
  visit(ts.createSourceFile(file, readFileSync(file, "utf8"), ts.ScriptTarget.Latest, true))
  expect(named).toEqual(expect.arrayContaining(["copy", "explore", "writable"]))
  expect(named.filter((key) => !written.has(key))).toEqual([])
})
