import { execFileSync } from "node:child_process"
import { expect, it, onTestFinished, vi } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { until } from "../../testing/wait.ts"
import { LocalRefs } from "./local-refs.ts"

function git(cwd: string, ...args: readonly string[]): void {
  const env = { PATH: process.env.PATH ?? "", HOME: cwd, GIT_CONFIG_NOSYSTEM: "1" }
  execFileSync("git", ["-c", "user.name=Ana", "-c", "user.email=ana@example.com", ...args], { cwd, env })
}

const commit = (url: string): void => git(url, "commit", "--quiet", "--allow-empty", "--message=A change")

function repository(branch = "main"): string {
  const url = testFolder()
  git(url, "init", "--quiet", `--initial-branch=${branch}`)
  commit(url)
  return url
}

function watched(
  url: string,
  branch = "main",
): { readonly reports: () => number; readonly stop: () => void } {
  const onChange = vi.fn()
  const stop = new LocalRefs(20).watch({ url, branch }, onChange) ?? expect.unreachable()
  onTestFinished(stop)
  return { reports: () => onChange.mock.calls.length, stop }
}

it.each(["main", "release/2"])("reports several commits on %s once", async (branch) => {
  const url = repository(branch)
  const { reports } = watched(url, branch)
  commit(url)
  commit(url)
  await until("a report", () => reports() > 0)
  expect(reports()).toBe(1)
})

it("reports a push to a bare repository", async () => {
  const bare = testFolder()
  git(bare, "init", "--quiet", "--bare")
  const { reports } = watched(bare)
  git(repository(), "push", "--quiet", bare, "main")
  await until("a report", () => reports() > 0)
  expect(reports()).toBe(1)
})

it("reports a new tag", async () => {
  const url = repository()
  const { reports } = watched(url, "refs/tags/v*")
  git(url, "tag", "v1")
  await until("a report", () => reports() > 0)
  expect(reports()).toBe(1)
})

it("reports nothing for another branch, or after it was stopped", async () => {
  const url = repository()
  const [other, stopped, main] = [watched(url, "other"), watched(url), watched(url)]
  stopped.stop()
  commit(url)
  await until("a report", () => main.reports() > 0)
  expect([other.reports(), stopped.reports()]).toEqual([0, 0])
})

it("leaves remote repositories and missing folders to polling", () => {
  for (const url of ["https://git.example.com/shop.git", testFolder()])
    expect(new LocalRefs().watch({ url, branch: "main" }, vi.fn())).toBeUndefined()
})

it("takes no more watches than its limit", () => {
  const [refs, source] = [new LocalRefs(20, 1), { url: repository(), branch: "main" }]
  const stop = refs.watch(source, vi.fn())
  expect(refs.watch(source, vi.fn())).toBeUndefined()
  stop?.()
  const again = refs.watch(source, vi.fn())
  expect(again).toBeDefined()
  again?.()
})
