import { expect, it } from "vitest"
import { outdated, routerOutdated } from "./outdated.ts"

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

it("an agent of another commit of the same version must be restarted", () => {
  const own = "0.2.0+4e2a91c on Node 24.21.0"
  expect(outdated({ version: "0.2.0+7be2d4e on Node 24.21.0" }, own, true)?.kind).toBe("older")
  expect(outdated({ version: "0.2.0+4e2a91c on Node 24.21.3" }, own, true)?.kind).toBe("patch")
})

it("a router is compared by its version and commit", () => {
  const own = "0.2.0+4e2a91c on Node 24.21.0"
  expect(routerOutdated("0.1.0", own)).toMatchObject({
    kind: "older",
    says: "its router runs 0.1.0, but this control plane runs 0.2.0+4e2a91c",
    next: expect.stringMatching(/^restart the router/),
  })
  expect(routerOutdated("0.2.0+7be2d4e", own)?.kind).toBe("older")
  expect(routerOutdated("0.3.0+7be2d4e", own)?.kind).toBe("newer")
  expect(routerOutdated("0.2.0+4e2a91c", own)).toBeUndefined()
  expect(routerOutdated(undefined, own)).toBeUndefined()
})
