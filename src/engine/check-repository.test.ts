import { expect, it, onTestFinished, vi } from "vitest"
import type { CommitSource } from "../ports/source.ts"
import { papiPolicy } from "../testing/core-world.ts"
import { checkRepository } from "./check-repository.ts"
import type { Dependencies } from "./dependencies.ts"

const from = { url: "/srv/git/papi.git", branch: "main" }

/** The result for a repository whose newest immunity.yaml is read as `read`, or where git fails. */
const check = (read: ReturnType<Dependencies["readPolicy"]> | Error, overrides = {}) => {
  const source: CommitSource = {
    head: async () => {
      if (read instanceof Error) throw read
      return "a".repeat(40)
    },
    commits: async () => [],
    missing: async () => [],
    defaultBranch: async () => "main",
    archive: () => Promise.reject(new Error("nobody asks for it")),
    ...overrides,
  }
  const readPolicy: Dependencies["readPolicy"] = () => {
    if (read instanceof Error) throw read
    return read
  }
  const policies = { get: async () => undefined, set: async () => undefined }
  return checkRepository({ source, readPolicy, policies, namesOf: (app) => [app] }, "papi", from)
}

it("adding a repository reports its application name, configuration errors or read failure", async () => {
  expect(await check({ policy: papiPolicy() })).toEqual({ kind: "well", policy: papiPolicy(), missing: [] })
  expect(await check({ problems: ["says app: other"], meantFor: "other" })).toEqual({
    kind: "other-name",
    name: "other",
  })
  expect(await check({ problems: ["there is no immunity.yaml"] })).toEqual({
    kind: "not-yet",
    cause: "invalid",
    because: "its newest commit was rejected: there is no immunity.yaml",
  })
  expect(await check(new Error("/srv/git/papi.git has no branch main"))).toEqual({
    kind: "not-yet",
    cause: "unreadable",
    because: "the repository could not be read: /srv/git/papi.git has no branch main",
  })
})

it("does not call a repository unreadable because fetching it is slow", async () => {
  const timeout = vi.spyOn(AbortSignal, "timeout").mockReturnValue(AbortSignal.abort())
  onTestFinished(() => timeout.mockRestore())
  const commits = () => Promise.reject(new Error("git fetch was killed"))
  expect(await check({ policy: papiPolicy() }, { commits })).toEqual({
    kind: "not-yet",
    cause: "not-fetched",
    because: "fetching its commits takes longer than 10s, and continues in the background",
  })
})
