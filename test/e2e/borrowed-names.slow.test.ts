import { join } from "node:path"
import { beforeAll, expect, it, vi } from "vitest"
import { writeAccess } from "../../src/auth/access-file.ts"
import { hashOfToken } from "../../src/auth/users.ts"
import { analysisSettings } from "../../src/testing/analysis-settings.ts"
import { serveForTest } from "../../src/testing/http-server.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { clusterForTests, smallPapi } from "../support/for-tests.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 2 * slowMinute })

const pipeline = (port: number | undefined, more = ""): string =>
  smallPapi(`regions: [{ name: production, listen: ${port}, bake: 0s }]\n${more}`)
const cluster = await clusterForTests(1, ([port]) => pipeline(port))
const folder = join(cluster.dir, "server")

const protect = (app: string, rollbackHook?: string): Promise<unknown> =>
  cluster.call("PUT", `/v1/apps/${app}/protection`, { settings: analysisSettings, rollbackHook })
const preview = (branch: string, minutes = 60): Promise<unknown> =>
  cluster.call("POST", "/v1/apps/papi/previews", { branch, minutes })
const gone = (app: string): Promise<unknown> =>
  cluster.until(
    `the removal of ${app}`,
    async () => (await fetch(`${cluster.url}/v1/apps/${app}`)).status === 410 || undefined,
    slowMinute,
  )

beforeAll(async () => {
  cluster.serve()
  cluster.commit("first version", "none")
  for (const branch of ["billing", "search"]) git(cluster.repository, "branch", branch)
  await cluster.add()
}, slowMinute)

it("gives a preview neither the name nor the history of a removed application", async () => {
  await protect("papi-billing")
  await cluster.call("DELETE", "/v1/apps/papi-billing", { reason: "retired" })
  await gone("papi-billing")
  await expect(preview("billing")).rejects.toThrow("papi-billing belongs to another application")
})

it("gives the name of an expired preview only to another preview of the same application", async () => {
  await preview("search", 0)
  await gone("papi-search")
  await expect(protect("papi-search")).rejects.toThrow("papi-search belongs to a preview of papi")
  await expect(preview("search", 0)).resolves.toMatchObject({ app: "papi-search" })
})

it("lets only the applications that registered a rollback hook use it", async () => {
  const calls: string[] = []
  const receiver = await serveForTest((request, response) => {
    calls.push(request.url ?? "")
    response.end()
  })
  await immunity(["webhook", "set", "bank-rollback", "--dir", folder], {}, `http://${receiver}/`)
  await protect("bank", "bank-rollback")

  const token = { name: "blog", hash: hashOfToken("imm_blog"), until: Date.now() + 10 * slowMinute }
  await writeAccess(join(folder, "access.json"), {
    people: [],
    tokens: [{ ...token, apps: { blog: "administer" } }],
  })
  const borrowed = await fetch(`${cluster.url}/v1/apps/blog/protection`, {
    method: "PUT",
    headers: { authorization: "Bearer imm_blog", "content-type": "application/json" },
    body: JSON.stringify({ settings: analysisSettings, rollbackHook: "bank-rollback" }),
  })
  expect.soft(borrowed.status).toBe(403)
  await expect(protect("blog", "bank-rollback")).resolves.toMatchObject({ ok: true })

  const more = "hooks: { first: { at: before-build, webhook: bank-rollback } }\n"
  cluster.commit("call the hook", "none", { "immunity.yaml": pipeline(cluster.ports[1], more) })
  const { because } = await cluster.until(
    "the hook's result",
    async () => (await cluster.timeline()).find(({ type }) => type === "hook-answered"),
    slowMinute,
  )
  expect(because).toContain("bank-rollback is the rollback hook of another application")
  expect(calls).toEqual([])
})
