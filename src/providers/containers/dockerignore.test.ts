import { expect, it } from "vitest"
import { parseDockerignore } from "./dockerignore.ts"

it.each([
  ["*.sql", "dump.sql", "db/schema.sql"],
  ["**/*.sql", "db/old/dump.sql", "dump.SQL"],
  ["**.sql", "db/dump.sql", "sql"],
  ["\uFEFF ./logs/ \r\n", "logs/a/b", "logs2"],
  ["logs/**", "logs/a", "logs"],
  ["a/**/b", "a/b/c", "a/xb"],
  ["*\n! src\nsrc/*.key", "src/a.key", "src/a.js"],
  ["app/(admin)/+page.js", "app/(admin)/+page.js", "app/admin/page.js"],
  ["*.py[cod]", "a.pyc", "a.py"],
  ["\\[id\\]?", "[id]s", "is"],
  ["#a\nb", "b", "#a"],
])("%j excludes %s, but not %s", (text, excluded, included) => {
  expect([excluded, included].map(parseDockerignore(text, ".dockerignore").ignores)).toEqual([true, false])
})

it.each([
  ["a\n[b", "line 2"],
  [Buffer.from("dump.sql", "utf16le").toString(), "UTF-8"],
])("rejects %j", (text, message) => {
  expect(() => parseDockerignore(text, ".dockerignore")).toThrow(message)
})
