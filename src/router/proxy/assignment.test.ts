import { expect, it } from "vitest"
import type { RouteTable } from "../../protocol/route-table.ts"
import { readRequestHead } from "../http/request-head.ts"
import { pool, routeTo } from "../router.fixture.ts"
import { ReleasePins } from "../skew/release-pins.ts"
import { Assignment } from "./assignment.ts"
import { RouteCounters } from "./counters.ts"
import { defaultLimits } from "./limits.ts"
import { Route } from "./route.ts"

const table = routeTo([pool("r1", 50), pool("r2", 50)], {
  stable: "r1",
  skew: [{ pool: "r2" }, { pool: "r1" }],
})
const requestWith = (headers: string) =>
  readRequestHead(Buffer.from(`GET / HTTP/1.1\r\nHost: a\r\n${headers}\r\n\r\n`), 0)?.head ??
  expect.unreachable()
const cookie = (id?: string, salt = table.salt) =>
  new ReleasePins({ ...table, salt })
    .write({ pool: "r1", id, isProof: true }, requestWith("Accept: */*"), false)
    .replace(/^Set-([^;]+).*/s, "$1")
const sticky = { by: "header", name: "X-User" } as const

it.each<[string, string, Partial<RouteTable>, string | undefined, boolean, string | undefined]>([
  ["an API client", "Accept: */*", {}, undefined, true, undefined],
  ["a first navigation", "Accept: text/html", {}, "new", true, undefined],
  ["a tab of this rollout", cookie("id"), {}, "id", true, "r1"],
  ["a tab from before the rollout", cookie(), {}, undefined, false, "r1"],
  ["a tab of an earlier rollout", cookie("id", "earlier"), {}, undefined, false, "r1"],
  ["an invalid cookie", cookie("a b"), {}, undefined, true, undefined],
  ["a sticky address", cookie("id"), { sticky: { by: "address" } }, "10.0.0.7", true, "r1"],
  ["a sticky header", `${cookie()}\r\nX-User: eva`, { sticky }, "eva", true, undefined],
  [
    "a first user",
    "X-User: eva",
    { sticky, always: [{ pool: "r2", keys: ["eva"] }] },
    "eva",
    false,
    undefined,
  ],
])("assigns %s", (_, headers, more, ...expected) => {
  const route = new Route(table, new RouteCounters(), defaultLimits, Math.random)
  route.apply({ ...table, ...more }, () => expect.unreachable(), 0)
  const assignment = new Assignment(route, requestWith(headers), "10.0.0.7", () => "new", 0)
  expect([assignment.client, assignment.randomized, assignment.pinnedPool]).toEqual(expected)
})
