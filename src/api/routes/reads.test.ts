import { describe, expect, it } from "vitest"
import type { Condition } from "../../core/conditions/condition.ts"
import { AppNames } from "../../engine/app-names.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { listsOf } from "../lists.ts"
import type { ApiParts } from "../parts.ts"
import { type ListQuery, listApps } from "./reads.ts"

/** Twelve idle applications, one of them locked. */
function twelve() {
  const serving = new CoreWorld()
  serving.push("a", papiPolicy())
  serving.allTheWay()
  const locked = new CoreWorld()
  locked.dispatch({ type: "lock", region: undefined, reason: "the database moves" })
  const states = new Map(
    Array.from({ length: 12 }, (_, i) => [`app-${i + 10}`, i === 7 ? locked.state : serving.state]),
  )
  const opened: string[] = []
  const engine = {
    names: new AppNames(() => true),
    apps: () => [...states.keys()],
    version: (app: string) => versions.get(app) ?? 1,
    conditions: (app: string) => problems.get(app) ?? [],
    state: (app: string) => {
      opened.push(app)
      return states.get(app)
    },
  }
  const versions = new Map<string, number>()
  const problems = new Map<string, readonly Condition[]>()
  const parts = { engine, clock: { mono: () => 0, now: () => 0 } } as unknown as ApiParts
  const lists = listsOf(parts)
  return {
    list: (query?: ListQuery) => listApps(parts, lists, query),
    opened,
    versions,
    states,
    locked,
    problems,
  }
}

describe("the list of applications", () => {
  it("lists applications that need attention first, and counts them across pages", async () => {
    const { apps, asking, total } = await twelve().list({ limit: "3" })
    expect(apps).toHaveLength(3)
    expect(apps[0]?.tone).toBe("bad")
    expect({ asking, total }).toEqual({ asking: 1, total: 12 })
  })

  it("counts applications with failing requests, and lists them first", async () => {
    const { list, problems } = twelve()
    problems.set("app-20", [
      { kind: "requests-failing", region: "prod3", message: "22% of 500 requests failed" },
    ])
    const { apps, asking } = await list({ limit: "2" })
    expect(apps.map(({ word }) => word).sort()).toEqual(["Errors", "Locked"])
    expect(asking).toBe(2)
  })

  it("counts every application under the kill switch, without reading the states of other pages", async () => {
    const { list, problems, states, opened } = twelve()
    await list({ limit: "1" })
    for (const app of states.keys()) problems.set(app, [{ kind: "kill-switch", message: "set" }])
    opened.length = 0
    expect(await list({ limit: "1" })).toMatchObject({ asking: 12 })
    expect(opened).toHaveLength(1)
  })

  it("paginates without repeating an application", async () => {
    const { list } = twelve()
    const sizes: number[] = []
    for (let after: string | undefined; ; ) {
      const page = await list({ limit: "5", ...(after ? { after } : {}) })
      sizes.push(page.apps.length)
      if (page.next === undefined) break
      after = page.next
    }
    expect(sizes).toEqual([5, 5, 2])
  })

  it("filters by substring, and returns everything without a limit", async () => {
    expect((await twelve().list({ q: "-2" })).total).toBe(2)
    expect((await twelve().list()).apps).toHaveLength(12)
  })

  it("reloads only applications with new events", async () => {
    const { list, opened, versions, states, locked } = twelve()
    await list({ limit: "1" })
    states.set("app-20", locked.state)
    versions.set("app-20", 2)
    opened.length = 0
    const { asking } = await list({ limit: "1" })
    expect(asking).toBe(2)
    expect(new Set(opened)).toEqual(new Set(["app-17", "app-20"]))
  })
})
