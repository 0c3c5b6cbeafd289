import { expect, it } from "vitest"
import { withSupportedFlags } from "./build-flags.ts"

const on = (major: number, line: string) =>
  withSupportedFlags(`FROM a\n${line}`, "Dockerfile", {
    isPodman: false,
    hasSymbolicModes: major >= 28,
    hasCopyPatterns: major >= 23,
  })

it("writes +x as a number for the commit's files, where Docker needs that", () => {
  expect(on(26, "COPY \\\n --chmod=+x a /")).toEqual({
    text: "FROM a\nCOPY \\\n --chmod=755 a /",
    warnings: [],
  })
  expect(on(28, "COPY --chmod=+x a /").text).toContain("+x")
})

it.each(["COPY --chmod=u=rw a /", "COPY --from=b --chmod=+x a /"])(
  "warns about a mode that it cannot apply (%s)",
  (line) => {
    expect(on(26, line)).toEqual({
      text: expect.not.stringContaining("chmod"),
      warnings: [expect.stringContaining("line 2: Docker before 28")],
    })
  },
)

it.each(["COPY --exclude=*.md . /", "COPY --parents a/b /"])(
  "refuses %s where Docker would copy other files",
  (line) => {
    expect(() => on(20, line)).toThrow("Docker before 23")
    expect(on(23, line).text).toContain(line)
  },
)
