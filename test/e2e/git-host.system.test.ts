import { join } from "node:path"
import { afterAll, expect, it } from "vitest"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"
import { realGitea } from "../support/gitea.ts"
import { immunity } from "../support/run.ts"

type Comment = { readonly body: string }
type Status = { readonly context: string; readonly status: string }

const pipeline = ([sandbox, production]: readonly number[]) =>
  smallPapi(`regions:
  - { name: sandbox, listen: ${sandbox} }
  - { name: production, listen: ${production}, gate: button, bake: 0s }
notify: [{ gitea: papi-on-gitea }]
`)

const papi = await clusterForTests(2, pipeline)
const gitea = await realGitea(join(papi.dir, "gitea"))
afterAll(() => gitea?.stop())

it.skipIf(!gitea)(
  "a connected Git host reports pushes, shows statuses, and gets a comment when a pull request weakens a safeguard",
  async () => {
    if (!gitea) return
    const { call } = gitea
    await call("POST", "user/repos", { name: "papi" })
    const push = (...refs: readonly string[]) =>
      git(papi.repository, "push", "--quiet", "--force", gitea.remote("papi"), ...refs)
    const commit = papi.commit("first version", "none")
    push("main")
    papi.serve()
    await papi.add()

    const server = { IMMUNITY_DIR: join(papi.dir, "server") }
    const connect = (address: string) =>
      immunity(["webhook", "connect", "papi", "papi-on-gitea", "--url", papi.url], server, address)
    const api = `${gitea.url}/api/v1/repos/ana/papi`
    expect((await connect(api.replace("//", "//wrong@").replace("/repos", "/repo"))).stderr).toContain(
      "must contain a repository's API",
    )
    expect(await connect(api.replace("//", `//${gitea.token}@`))).toMatchObject({ code: 0 })
    expect(await connect("")).toMatchObject({ code: 0 })
    expect(await call("GET", "repos/ana/papi/hooks")).toHaveLength(1)
    const forged = await fetch(`${papi.url}/webhooks/papi`, { method: "POST", body: "{}" })
    expect([forged.status, await forged.text()]).toEqual([401, expect.stringContaining("webhook signature")])

    await until(
      "the status of the first region",
      async () => {
        const statuses = await call<readonly Status[]>("GET", `repos/ana/papi/commits/${commit}/statuses`)
        return statuses.find(
          ({ context, status }) => context === "immunity/papi/sandbox" && status === "success",
        )
      },
      2 * slowMinute,
    )

    const change = (subject: string, text: string) => {
      git(papi.repository, "checkout", "--quiet", "-B", "faster", "main")
      papi.commit(subject, "none", { "immunity.yaml": text })
      push("faster")
      git(papi.repository, "checkout", "--quiet", "main")
    }
    const text = pipeline(papi.ports.slice(1))
    change("no gate", text.replace("gate: button, ", ""))
    const { number } = await call<{ readonly number: number }>("POST", "repos/ana/papi/pulls", {
      head: "faster",
      base: "main",
      title: "Faster",
    })
    const commented = (words: string) =>
      until(
        `the comment: ${words}`,
        async () => {
          const comments = await call<readonly Comment[]>("GET", `repos/ana/papi/issues/${number}/comments`)
          expect(comments.length).toBeLessThan(2)
          return comments.find(({ body }) => body.includes(words))
        },
        slowMinute,
      )
    await commented("`production`: releases no longer require approval.")
    change("no such key", `${text}gates: []\n`)
    await commented("is invalid")
    change("all as before", `${text}# nothing new\n`)
    await commented("does not weaken the deployment safeguards of `papi`.")
  },
  6 * slowMinute,
)

it.skipIf(!gitea)(
  "a commit waits for a required check, through a failure and a re-run",
  async () => {
    if (!gitea) return
    const required = await commandLineOf(papi)(
      "app",
      "source",
      "papi",
      "--check",
      "CI / test (push)",
      "--reason",
      "CI",
      "--yes",
    )
    expect(required.stdout).toContain('has no check "CI / test (push)"')
    const commit = papi.commit("second version", "none")
    git(papi.repository, "push", "--quiet", gitea.remote("papi"), "main")
    const report = (state: string, context = "CI / test (push)") =>
      gitea.call("POST", `repos/ana/papi/statuses/${commit}`, { context, state })
    const newest = async () => (await papi.app()).commits[0]
    await report("pending")
    // More than one page.
    for (let i = 0; i < 30; i++) await report("failure", `optional ${i}`)
    await report("failure")
    await until("the failure", async () => (await newest())?.detail.includes("has failed"), slowMinute)
    expect((await papi.app()).todo).toContain("--skip-checks")
    await report("success")
    await until("the build", async () => (await newest())?.state === "built", slowMinute)
  },
  3 * slowMinute,
)
