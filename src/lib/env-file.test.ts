import { expect, it } from "vitest"
import { parseEnvFile } from "./env-file.ts"

it.each([
  ["  export A = two words  # comment", "two words"],
  ["A=pa#ss$wo=rd", "pa#ss$wo=rd"],
  ["A=#fff", "#fff"],
  ["A= # none", ""],
  ['A={"a": "b"}', '{"a": "b"}'],
  ['A=" a # \\"b\\"\\n\\$c\\d" # comment', ' a # "b"\n$c\\d'],
  ["A='C:\\new\\'", "C:\\new\\"],
  ["A='it'\\''s'", "it's"],
  ['A="één\n# two\nB=3\n"', "één\n# two\nB=3\n"],
])("reads %j in every encoding and line ending", (line, value) => {
  const text = `# settings\n\n${line}\nZ=1`
  const windows = `\uFEFF${text.replaceAll("\n", "\r\n")}`
  for (const bytes of [Buffer.from(text), Buffer.from(windows), Buffer.from(windows, "utf16le")])
    expect(parseEnvFile(bytes)).toEqual({
      values: new Map(Object.entries({ A: value, Z: "1" })),
      errors: [],
      warnings: [],
    })
})

it.each(['"', "'", "`"])(
  "reads a value of 10 MB in %s quotes, or reports that they are never closed",
  (quote) => {
    const value = "a\\b ".repeat(2_500_000)
    expect(parseEnvFile(Buffer.from(`A=${quote}${value}${quote}`)).values.get("A")?.length).toBe(value.length)
    expect(parseEnvFile(Buffer.from(`A=${quote}${value}`)).errors).toEqual([
      expect.stringContaining("never closed"),
    ])
  },
)

it("warns about duplicates and unexpanded references", () => {
  const { values, warnings } = parseEnvFile(Buffer.from("A=1\nA=$HOST/x\n"))
  expect(values.get("A")).toBe("$HOST/x")
  expect(warnings.join("\n")).toMatch(/^line 2: A is set again.*\nline 2: A is imported as written/)
})

it.each(["hunter2", 'A="hunter2', 'A="hunter2\nB="x"', "A=hunter2é", "1A=hunter2"])(
  "reports %j by line number only",
  (line) => {
    const { errors } = parseEnvFile(Buffer.from(`OK='a\nb'\n${line}\n`, "latin1"))
    expect(errors).toEqual([expect.stringMatching(/^line 3: (?!.*hunter2)/)])
  },
)
