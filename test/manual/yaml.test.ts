import { describe, expect, it } from "vitest"
import { parse } from "yaml"
import { descriptions, documentedKeys, fragmentWith } from "../../scripts/yaml-examples.ts"
import { pinsProblem, readPolicy } from "../../src/config/read-policy.ts"
import { lossKinds } from "../../src/core/model/losses.ts"
import { blocks } from "./pages.ts"

/** Adds the keys of the reference's smallest file that the example does not have. */
function read(text: string) {
  const keys = parse(text)
  const missing = [
    !keys.version && "version: 1",
    !keys.app && "app: shop",
    !keys.start && !keys.static && !keys.compose && !keys.build?.dockerfile && "start: node server.js",
    !keys.regions &&
      "regions: [{ name: sandbox, listen: 8101 }, { name: production, listen: 8102, size: 2 }]",
  ]
  return readPolicy([text, ...missing.filter(Boolean)].join("\n"), { file: "immunity.yaml", files: "unread" })
}

const errorsOf = (text: string) => {
  const result = read(text)
  return "problems" in result ? result.problems.map(({ message }) => message) : []
}

/** An example of another file names it in a comment on its first line. */
const fileOf = (code: string) => /^# (\S+\.ya?ml)\b/.exec(code)?.[1] ?? "immunity.yaml"

const checks: Record<string, (text: string) => string | readonly string[] | undefined> = {
  "immunity.yaml": errorsOf,
  "policy.yaml": pinsProblem,
}

it("every YAML example of the pages is valid", () => {
  const examples = blocks.filter(({ language }) => language === "yaml")
  expect(examples.length).toBeGreaterThan(250)
  const problems = examples.flatMap(({ file, code }) => {
    expect(() => parse(code), `${file}: ${code}`).not.toThrow()
    const errors = checks[fileOf(code)]?.(code) ?? []
    return errors.length > 0 ? [{ file, code, errors }] : []
  })
  expect(problems).toEqual([])
})

describe("the descriptions of the keys", () => {
  it("are those of the schema's keys", () => {
    expect(new Set(Object.keys(descriptions))).toEqual(new Set(documentedKeys.keys()))
  })

  it("say what a change of each key can lose, which includes what the keys inside it can", () => {
    for (const [path, { loses }] of Object.entries(descriptions)) {
      expect(loses, `loses of ${path} in src/config/keys.yaml`).toBeInstanceOf(Array)
      expect([...lossKinds, "unchecked"], path).toEqual(expect.arrayContaining([...loses]))
      const outer = descriptions[path.replace(/(\[\]|\.NAME)?\.[^.]+$/, "")]
      expect(outer?.loses, `the key around ${path}`).toEqual(expect.arrayContaining([...loses]))
    }
  })

  it("give defaults that change nothing when they are written", () => {
    const withDefault = Object.entries(descriptions).filter(
      ([, described]) => described.default !== undefined,
    )
    expect(withDefault.length).toBeGreaterThan(50)
    for (const [path, described] of withDefault) {
      const [written, omitted] = [described.default, undefined].map((value) => {
        const entries = Object.entries(fragmentWith(path, value, described))
        const result = read(
          entries.map(([key, one]) => `${key}: ${JSON.stringify(one)}\n`).join("") || "app: shop",
        )
        return "policy" in result ? result.policy : result
      })
      expect.soft(written, path).toHaveProperty("app")
      expect.soft(written, path).toEqual(omitted)
    }
  })
})
