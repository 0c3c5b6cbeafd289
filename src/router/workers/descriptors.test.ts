import { execFileSync } from "node:child_process"
import { describe, expect, it } from "vitest"
import { maxClientsFor, maxDescriptors } from "./descriptors.ts"

describe("files that a router may open", () => {
  it("reserve three per client: connection, upstream and spare", () => {
    expect(maxClientsFor(64 + 300)).toBe(100)
    expect(maxClientsFor(10)).toBe(1)
  })

  it.runIf(process.platform === "linux")("match the process's open file limit", () => {
    const code = `import("${new URL("./descriptors.ts", import.meta.url)}").then((m) => console.log(m.maxDescriptors()))`
    const output = execFileSync("prlimit", ["--nofile=200:200", process.execPath, "-e", code], {
      encoding: "utf8",
    })
    expect(Number(output)).toBe(200)
    expect(maxDescriptors()).toBeGreaterThan(0)
  })
})
