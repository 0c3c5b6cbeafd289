import { globSync, readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { suites } from "../../scripts/suites.ts"

/** Ways to reach a system program or root that the restricted PATH of `npm test` does not block. */
const signsOfSystemTest: Readonly<Record<string, RegExp>> = {
  "is skipped on some machines": /\.(skipIf|runIf)\((?!process\.platform|!existsSync\("\.git"\))/,
  "imports a helper for a system program":
    /support\/(browser|engine|fetched|gateway|gitea|kubernetes|pgbouncer|postgres|registry)\.ts"/,
  "runs a program by its absolute path": /(spawn|execFile)(Sync)?\(\s*"\/(?!bin\/sh")/,
}

const problemsOf = (text: string): readonly string[] =>
  Object.entries(signsOfSystemTest).flatMap(([problem, sign]) => (sign.test(text) ? [problem] : []))

const files = globSync("{src,web,sim,conformance,test}/**/*.test.{ts,tsx}").filter(
  (file) => file !== "test/project/projects.test.ts",
)
const read = (file: string): string => readFileSync(file, "utf8")

describe("the name of a test file", () => {
  it("ends in .system.test.ts if it needs more than Node and git", () => {
    const portable = files.filter((file) => !/\.(browser|system|cluster|suite)\.test\./.test(file))
    expect(portable.length).toBeGreaterThan(300)
    expect(portable.flatMap((file) => problemsOf(read(file)).map((text) => `${file} ${text}`))).toEqual([])
  })

  it("ends in .browser.test.ts if it starts Chromium, which must not run beside containers", () => {
    const system = files.filter((file) => file.endsWith(".system.test.ts"))
    expect(system.filter((file) => /support\/browser\.ts|playwright-core/.test(read(file)))).toEqual([])
  })

  it("puts it in a suite that npm run suite lists", () => {
    const folders = files.filter((file) => file.endsWith(".suite.test.ts")).map((file) => file.split("/")[1])
    expect(Object.keys(suites)).toEqual(expect.arrayContaining(folders))
  })

  it.each([
    'it.skipIf(!hasHaproxy)("serves", run)',
    'import { postgresBin } from "../support/postgres.ts"',
    'spawnSync("/usr/sbin/nginx", ["-t"])',
  ])("is found wrong in a file that contains %s", (text) => {
    expect(problemsOf(text)).toHaveLength(1)
  })
})

it("programs other than Node, git and the base system are not on the PATH", () => {
  const programs = globSync("*", { cwd: process.env.PATH ?? "" })
  expect(programs).toEqual(expect.arrayContaining(["node", "git"]))
  expect(programs).not.toContain("npm")
})

it("awaits every property, which would otherwise pass whatever it finds", () => {
  expect(files.filter((file) => /^\s*fc\.assert\(/m.test(read(file)))).toEqual([])
})
