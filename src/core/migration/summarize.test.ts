import { expect, it } from "vitest"
import type { Column, DatabaseChange, SchemaObject, Table, TableChange } from "./observation.ts"
import { summarizeTrial } from "./summarize.ts"

const euros: Column = { name: "euros", type: "bigint", isRequired: false, isKey: false, traits: "" }
const cents: Column = { ...euros, name: "cents" }
const tableOf = (name: string, ...columns: Column[]): Table => ({
  name,
  columns,
  isView: false,
})
const accounts = tableOf("accounts", euros)
const rowsOf = (name: string, more: Partial<TableChange> = {}): TableChange => ({
  ...{ name, rows: 3, rowsAfter: 3, deleted: 0, replaced: 0, altered: 0 },
  ...{ columns: [], unfilled: [], satisfied: [], ...more },
})
const schemaOf = (tables: readonly Table[], objects: readonly SchemaObject[] = []) => ({
  tables,
  objects,
  digest: JSON.stringify(tables),
})

function summaryOf(more: Partial<DatabaseChange>) {
  const [before, tables] = [schemaOf([accounts]), [rowsOf("accounts")]]
  const database = { name: "shop", before, after: before, tables, omitted: [], usesOmitted: false, ...more }
  return summarizeTrial({ databases: [database], locks: {}, gaps: [], hasFinished: true }, 1_000)
}

const doubt = (change: string) => ({
  compatibility: "unknown",
  changes: [change],
  findings: [],
  untouched: [],
})

it("vouches for a new column only if it is shown to hold nothing but its default", () => {
  const after = schemaOf([tableOf("accounts", euros, cents)])
  expect(summaryOf({ after, tables: [rowsOf("accounts", { unfilled: ["cents"] })] }).compatibility).toBe(
    "compatible",
  )
  expect(summaryOf({ after })).toMatchObject(doubt("adds and fills accounts.cents"))
  expect(summaryOf({ after, tables: [], omitted: ["accounts"] }).compatibility).toBe("unknown")
})

it("vouches for a new table only if it is empty", () => {
  const after = schemaOf([accounts, tableOf("totals", cents)])
  const withRows = (rowsAfter: number) =>
    summaryOf({ after, tables: [rowsOf("totals", { rows: 0, rowsAfter })] })
  expect(withRows(0).compatibility).toBe("compatible")
  expect(withRows(1)).toMatchObject(doubt("adds and fills totals"))
})

it("doubts a narrowed type", () => {
  const after = schemaOf([tableOf("accounts", { ...euros, type: "smallint" })])
  expect(summaryOf({ after })).toMatchObject(doubt("changes the type of accounts.euros"))
})

it("doubts any change of an object of a kind that it does not know, without showing its definition", () => {
  const having = (definition: string) =>
    schemaOf([accounts], [{ kind: "graph", name: "payments", definition }])
  expect(summaryOf({ after: having("a") })).toMatchObject(doubt("adds the graph payments"))
  expect(summaryOf({ before: having("a"), after: having("b") })).toMatchObject(
    doubt("changes the graph payments"),
  )
  expect(summaryOf({ before: having("a") })).toMatchObject(doubt("drops the graph payments"))
  expect(summaryOf({ before: having("a"), after: having("a") }).compatibility).toBe("unchanged")
})

it("doubts a changed row that no other count explains", () => {
  expect(summaryOf({ tables: [rowsOf("accounts", { altered: 1 })] })).toMatchObject(
    doubt("changes 1 of 3 rows of accounts"),
  )
})

it("lets a tool add to its history, but not delete from it", () => {
  const before = schemaOf([tableOf("django_migrations", euros)])
  const history = (rows: Partial<TableChange>) =>
    summaryOf({ before, after: before, tables: [rowsOf("django_migrations", rows)] })
  expect(history({ rowsAfter: 4 })).toMatchObject({ compatibility: "compatible", untouched: [] })
  expect(history({ rowsAfter: 2, deleted: 1, altered: 1 }).findings).toMatchObject([{ rule: "data" }])
})

it("does not doubt a running release because of a replay or a cache that the trial could not cover", () => {
  const evidence = { databases: [], locks: {}, gaps: [], hasFinished: true, replay: { failure: "it exited" } }
  const routineGaps = ["its effect on Redis was not tried"]
  expect(summarizeTrial(evidence, 5_000).compatibility).toBe("unknown")
  expect(summarizeTrial({ ...evidence, routineGaps, unsafeStart: "fails" }, 5_000)).toMatchObject({
    compatibility: "unchanged",
    gaps: ["the previous release was not replayed: it exited", ...routineGaps],
  })
})
