import { expect, it } from "vitest"
import { copiedData } from "./copied-data.ts"
import { planFor } from "./detect.fixture.ts"
import { pipelineFile } from "./pipeline-file.ts"
import type { Plan, ServiceUse } from "./plan.ts"

const app: Plan = {
  by: "",
  start: "node .",
  release: "migrate",
  build: undefined,
  health: undefined,
  env: {},
  notes: [],
}
const server = (name: ServiceUse["name"]): ServiceUse => ({ name, variables: [{ name: "URL", part: "url" }] })
const sqlite = { data: ["data"], hasSqlite: true }

it.each<[string, Partial<Plan>, boolean]>([
  ["PostgreSQL", { services: [server("redis"), server("postgresql")] }, true],
  ["SQLite", { ...sqlite, services: [server("redis")] }, true],
  ["SQLite in a volume", { start: { dockerfile: "Dockerfile", context: "." }, hasSqlite: true }, true],
  ["PostgreSQL at a fixed address", { services: [{ ...server("postgresql"), isFixed: true }] }, false],
  ["MySQL beside a SQLite file", { ...sqlite, services: [server("mysql")] }, false],
  ["MongoDB", { services: [server("mongodb")] }, false],
  ["uploads", { data: ["uploads"] }, false],
])("decides whether %s can be copied", (_, more, isCopied) => {
  expect("what" in copiedData({ ...app, ...more })).toBe(isCopied)
})

it.each([
  ["storage/production.sqlite3", true],
  ["shop_production", undefined],
])("reads the Rails database %s without a trial", (database, hasSqlite) => {
  const rails = planFor({
    "config/application.rb": "class Application < Rails::Application",
    "config/database.yml": `test:\n  database: storage/test.sqlite3\nproduction:\n  database: ${database}\n`,
  })
  expect([rails?.by, rails?.hasSqlite]).toEqual([expect.stringContaining("Rails"), hasSqlite])
})

it("says in the file why nothing is copied", () => {
  const mysql = { ...app, services: [server("mysql")] }
  const file = pipelineFile({ ...mysql, ...copiedData(mysql), app: "shop", test: undefined, ports: [1, 2] })
  expect(file).toMatch(/\n {2}# No copy: true, because MySQL.* cannot be copied\.\n/)
})
