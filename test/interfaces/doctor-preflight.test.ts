import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, describe, expect, it } from "vitest"
import { computeOf } from "../../src/installation/compute-choice.ts"
import { recordPlatform } from "../../src/installation/platform-record.ts"
import { testFolder } from "../../src/testing/folders.ts"
import { freePort } from "../../src/testing/http-server.ts"
import { type PreflightOptions, preflight } from "../../src/tools/doctor/preflight.ts"
import { immunity } from "../support/run.ts"

describe("the preflight of immunity doctor", () => {
  let folder: string
  let plain: PreflightOptions
  let flags: PreflightOptions
  let apiServer: string

  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }

  beforeEach(async () => {
    folder = testFolder()
    apiServer = `127.0.0.1:${await freePort()}`
    const config = {
      "current-context": "test",
      contexts: [{ name: "test", context: { cluster: "test" } }],
      clusters: [{ name: "test", cluster: { server: `http://${apiServer}` } }],
    }
    const kubeconfig = write("kubeconfig", JSON.stringify(config))
    plain = { dir: join(folder, "data"), compute: "process" }
    flags = { ...plain, compute: "kubernetes", registry: "registry.example.com/shop", kubeconfig }
  })

  const unreachable = (): unknown =>
    expect.objectContaining({ state: "problem", says: expect.stringContaining(apiServer) })

  it("checks a file against the platform before a server has run, and creates no data folder", async () => {
    const file = "examples/packer/immunity.yaml"
    const findings = await preflight({ ...flags, file })
    expect(findings[0]).toMatchObject({ state: "note", says: `checks shop as described in ${file}` })
    expect(findings).toContainEqual(unreachable())
    expect(existsSync(flags.dir)).toBe(false)
  })

  it("needs no flags for the platform that the agent last started with", async () => {
    const agent = join(plain.dir, "agent")
    mkdirSync(agent, { recursive: true })
    recordPlatform(agent, computeOf(flags))
    expect(await preflight(plain)).toContainEqual(unreachable())
    recordPlatform(agent, computeOf(plain))
    expect(await preflight(plain)).toEqual([])
  })

  it("reports an invalid file, and still checks the platform", async () => {
    const file = write("shop.yaml", "app: [")
    const findings = await preflight({ ...flags, file })
    expect(findings[0]).toMatchObject({ state: "problem", next: `immunity validate ${file}` })
    expect(findings).toContainEqual(unreachable())
  })

  it.each([
    [["--file", "immunity.yaml"], "--file immunity.yaml requires --compute aws or kubernetes"],
    [["--compute", "aws"], "--compute aws needs --aws-regions"],
    [["--compute", "aws", "--aws-regions", "eu-west-1", "--file", "src"], 'immunity.yaml, not "src"'],
  ])("rejects %j", async (args, message) => {
    const { code, stderr } = await immunity(["doctor", "--dir", plain.dir, ...args])
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)])
  })
})
