import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as fc from "fast-check"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { editFile } from "./dump-file.ts"
import { type Dialect, type Statement, scanStatements } from "./sql-statements.ts"

const signal = new AbortController().signal

async function scan(sql: string, dialect: Dialect, file = join(testFolder(), "dump")) {
  writeFileSync(file, sql, "latin1")
  const found: Statement[] = []
  await scanStatements(file, dialect, (one) => found.push(one), signal)
  return found
}

const pieces = [
  "'",
  '"',
  "\\",
  "`",
  "(",
  ")",
  ",",
  ";",
  "\n",
  "-- ",
  "#",
  "/*",
  "*/",
  "$$",
  "E",
  "\\.",
  "\xe9",
  "\nDELIMITER //\n",
]
const values = fc.array(fc.string({ unit: fc.constantFrom(...pieces) }), { minLength: 1 })

it.each([
  ["postgresql", (text: string) => `'${text.replaceAll("'", "''")}'`],
  ["postgresql", (text: string) => `E'${text.replace(/['\\]/g, "$&$&")}'`],
  ["mysql", (text: string) => `'${text.replace(/['\\]/g, "\\$&")}'`],
  ["mysql", (text: string) => `'${text.replace(/['\\]/g, "$&$&")}'`],
] as const)("counts the rows of an INSERT of %s, whatever they contain", async (dialect, literal) => {
  const file = join(testFolder(), "dump")
  await fc.assert(
    fc.property(values, fc.constantFrom("", " (a, b)"), async (texts, columns) => {
      const insert = `INSERT INTO t${columns} VALUES ${texts.map((text) => `(1, ${literal(text)})`).join(",\n")}`
      const [first, ...rest] = await scan(`-- it's\n${insert};\nSELECT 1;\n`, dialect, file)
      expect(first).toMatchObject({ start: 8, end: 8 + insert.length, rows: texts.length })
      expect(rest.map(({ text }) => text)).toEqual(["SELECT 1"])
    }),
  )
})

it("does not take the body of a function or a rule for rows", async () => {
  const bodies = [
    "CREATE FUNCTION f() RETURNS void AS $_$\nINSERT INTO t VALUES ('$$');\n$_$;",
    "CREATE FUNCTION g() RETURNS void\n BEGIN ATOMIC\n SELECT 1;\n INSERT INTO t VALUES (1);\nEND;",
    "CREATE RULE r AS ON DELETE TO t DO (SELECT 1;\nINSERT INTO t VALUES (1);\n);",
  ]
  const found = await scan(`${bodies.join("\n")}\nINSERT INTO t DEFAULT VALUES;\n`, "postgresql")
  expect(found.flatMap(({ rows }) => rows || [])).toEqual([1])
})

it("finds and edits a statement after rows that are longer than a chunk", async () => {
  const [file, copy] = [
    join(testFolder(), "dump"),
    `COPY t (a) FROM stdin;\n${`'${"x".repeat(2 ** 20)}\n`.repeat(3)}\\.\n`,
  ]
  const [rows, last] = await scan(`${copy}DROP TABLE t;`, "postgresql", file)
  expect([rows?.rows, last?.text]).toEqual([3, "DROP TABLE t"])
  await editFile(
    file,
    [
      { start: 30, end: copy.length - 4, text: "" },
      { start: 0, end: 0, ...last, text: "SELECT 1" },
    ],
    signal,
  )
  expect(readFileSync(file, "utf8")).toBe("COPY t (a) FROM stdin;\n'xxxxxx\n\\.\nSELECT 1;")
})
