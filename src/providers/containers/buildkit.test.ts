import { expect, it } from "vitest"
import { withBuiltInSyntax } from "./buildkit.ts"

it.each([
  ["FROM a\n# syntax=x\n", "FROM a\n# syntax=x\n"],
  ["# syntax=x\r\n#escape = `\r\nFROM a", "#escape = `\r\n#\nFROM a"],
  ["#!/bin/sh\n# syntax=x\n", "#\n#!/bin/sh\n# syntax=x\n"],
  ["// syntax=x\n", "#\n// syntax=x\n"],
])("%j names no interpreter to BuildKit", (dockerfile, sent) => {
  expect(withBuiltInSyntax(dockerfile)).toBe(sent)
})
