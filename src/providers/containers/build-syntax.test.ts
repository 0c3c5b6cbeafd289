import { expect, it } from "vitest"
import { syntaxOf, withSyntax } from "./build-syntax.ts"

const read = (text: string, network: "none" | "allowed" = "none", given?: string) =>
  syntaxOf(text, { file: "Dockerfile", network, given })

it.each([
  "# syntax=docker/dockerfile:1\n",
  "\uFEFF#escape=`\r\n# SYNTAX = docker/dockerfile:1 \r\n",
  "#!/bin/sh\n// syntax=docker/dockerfile:1\n",
])("accepts Docker's own interpreter without a network (%j)", (head) =>
  expect(read(`${head}FROM a`)).toEqual({ image: "docker/dockerfile:1", isOfficial: true }),
)

it("takes a directive after a comment for a comment", () => {
  expect(read("# Web\n# syntax=a/b\nFROM a")).toBeUndefined()
})

it.each(["example.com/docker/dockerfile:1", "docker/dockerfile-other"])(
  "accepts %s only with a network",
  (image) => {
    expect(() => read(`# syntax=${image}\nFROM a`)).toThrow("build.network is none")
    expect(() => read("FROM a", "none", image)).toThrow("build.network is none")
    expect(read(`# syntax=${image}\nFROM a`, "allowed")).toEqual({ image, isOfficial: false })
  },
)

it.each([
  ["# syntax=x\nFROM a", "# syntax=y\nFROM a"],
  ["# syntax=x\n# escape=`\nFROM a", "# escape=`\n# syntax=y\nFROM a"],
  ["FROM a", "# syntax=y\nFROM a"],
])("names only the chosen interpreter in %j", (text, sent) => expect(withSyntax(text, "y")).toBe(sent))
