import { expect, it } from "vitest"
import { outdated } from "./outdated.ts"

const program = "0.2.0 on Node 24.21.0"

it("an agent of this very program is no matter", () => {
  expect(outdated({ version: program, pid: 4711 }, program, true)).toBeUndefined()
})

it("reports an outdated agent with the upgrade steps and their impact", () => {
  const result = outdated({ version: "0.1.0 on Node 24.21.0", pid: 4711 }, program, true)
  expect(result?.says).toBe(
    "its agent runs 0.1.0 on Node 24.21.0, but this control plane runs 0.2.0 on Node 24.21.0",
  )
  expect(result?.next).toMatch(/stop only the agent process \(kill 4711\)\. It restarts automatically/)
  expect(outdated({ version: "0.1.0" }, program, true)?.next).toMatch(/stop the agent process\. It restarts/)
})

it("an outdated remote agent must be restarted on its server", () => {
  expect(outdated({ pid: 7 }, program, false)).toMatchObject({
    says: "its agent runs an unknown version, but this control plane runs 0.2.0 on Node 24.21.0",
    next: expect.stringMatching(/^when no build or test is running on that server, install 0\.2\.0/),
  })
})

it("suggests upgrading the control plane if the agent is newer", () => {
  const result = outdated({ version: "0.10.0 on Node 24.21.0" }, program, false)
  expect(result).toMatchObject({
    kind: "newer",
    next: expect.stringMatching(/^upgrade this control plane to 0\.10\.0/),
  })
  expect(outdated({ version: "0.2.0 on Node 26.0.0" }, program, false)?.kind).toBe("newer")
})

it("an older agent, an older Node and one that cannot be read are a problem, another patch of Node is none", () => {
  const kind = (version: string) => outdated({ version }, program, true)?.kind
  expect(kind("0.1.9 on Node 26.0.0")).toBe("older")
  expect(kind("0.2.0 on Node 24.9.0")).toBe("older")
  expect(kind("0.2.0")).toBe("older")
  expect(kind("0.2.0 on Node 24.21.3")).toBe("patch")
  expect(kind("0.2.0 on Node 24.21.0-rc")).toBe("patch")
  expect(kind("0.2.0+linux on Node 24.21.0")).toBe("patch")
})

it("a pre-release is older than its release, and newer than the one before", () => {
  const kind = (version: string, of = program) => outdated({ version }, of, true)?.kind
  expect(kind("0.2.0-rc.1 on Node 24.21.0")).toBe("older")
  expect(kind("0.2.0-rc.10 on Node 24.21.0", "0.2.0-rc.9 on Node 24.21.0")).toBe("newer")
  expect(kind(program, "0.2.0-rc.1 on Node 24.21.0")).toBe("newer")
  expect(kind("0.3.0-rc.1 on Node 24.21.0")).toBe("newer")
})
