import { execFileSync } from "node:child_process"
import { existsSync, globSync, readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { longComments, openings, titleOpenings, tooLongSubjects } from "./support/tidy.ts"

const made = new Set(["node_modules", "dist", ".git", "test/fixtures"])
const files = (...endings: readonly string[]): readonly string[] =>
  globSync(`**/*.@(${endings.join("|")})`, { exclude: (path) => made.has(path) })
const code = files("ts", "tsx")
const pages = files("md")
const text = (file: string): string => readFileSync(file, "utf8")

describe("the house is tidy:", () => {
  it("finds files to check", () => {
    expect(Math.min(code.length / 10, pages.length)).toBeGreaterThan(30)
  })

  it("no sentence of a comment or page begins with Who, Whoever, What, Whatever or Those", () => {
    expect([...code, ...pages].flatMap((file) => openings(file, text(file)))).toEqual([])
  })

  it("no title of a test begins with such a word", () => {
    const tests = code.filter((file) => /\.test\.tsx?$/.test(file))
    expect(tests.flatMap((file) => titleOpenings(file, text(file)))).toEqual([])
  })

  it("a comment says its contract or reason in two lines", () => {
    expect(code.flatMap((file) => longComments(file, text(file)))).toEqual([])
  })

  it.skipIf(!existsSync(".git"))("the newest commits have subjects of at most 72 characters", () => {
    const log = execFileSync("git", ["log", "-50", "--no-merges", "--format=%s"], { encoding: "utf8" })
    expect(tooLongSubjects(log.trim().split("\n"))).toEqual([])
  })
})
