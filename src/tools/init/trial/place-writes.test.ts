import { expect, it } from "vitest"
import type { Plan } from "../plan.ts"
import { buildText } from "../shell-text.ts"
import { placeWrites } from "./place-writes.ts"
import { databaseName, type Write } from "./run-report.ts"

const plan: Plan = { by: "", start: "./app", env: {}, build: undefined, health: "/", notes: [] }
const committed = [
  "app",
  "db/schema.sql",
  "db/seed.sqlite",
  "public/app.css",
  "conf/app.ini",
  "data/db.json",
  "storage/.keep",
]
const files = { committed, built: [...committed, "dist/pages/a.html"] }

const write = (path: string): Write => ({
  place: path.startsWith("~/") ? "home" : "release",
  by: "instance",
  path: path.replace(/^~\/|\/$/g, ""),
  isFolder: path.endsWith("/"),
  isDatabase: databaseName.test(path),
})

it.each([
  [["tmp/pids/1.pid", "var/cache/x"], [], ["tmp", "var/cache"]],
  [["dist/pages/b.html"], [], ["dist/pages"]],
  [
    ["public/uploads/2026/a.png", "storage/a", "unheard-of/"],
    ["public/uploads", "storage", "unheard-of"],
    [],
  ],
  [["conf/messages.mo"], [], ["scratch"]],
  [["data/db.json"], ["data"], []],
  [["tmp/x", "tmp/queue.sqlite", "tmp/y"], ["tmp"], []],
  [["cache/x", "cache/uploads/a.png"], ["cache"], []],
  [["dist/uploads/a.png"], ["dist/uploads"], []],
  [["~/.app/state.json"], ["home-data"], []],
  [["~/.cache/x/y", "~/upload-123", "lib/__pycache__/a.pyc"], [], []],
])("places %j in run.data %j and run.writable %j", (paths, data, writable) => {
  const placed = placeWrites(plan, paths.map(write), files)
  expect([placed.data ?? [], placed.writable ?? []]).toEqual([data, writable])
})

it("links a database that lies among code, so that later commits' files are not hidden", () => {
  const placed = placeWrites(plan, ["db/seed.sqlite", "db/seed.sqlite", "it's.db"].map(write), files)
  expect(placed.data).toEqual(["sqlite-data"])
  expect(buildText(placed)).toBe(
    "mkdir -p sqlite-data && mv db/seed.sqlite sqlite-data/seed.sqlite && ln -sf ../sqlite-data/seed.sqlite db/seed.sqlite" +
      " && ln -sf './sqlite-data/it'\\''s.db' './it'\\''s.db'",
  )
})

it("gives an application a private copy of the settings that it rewrites, but not of a database beside them", () => {
  expect(placeWrites(plan, [write("conf/app.ini")], files).writable).toEqual(["conf"])
  expect(placeWrites(plan, [write("db/schema.sql")], files).writable).toEqual(["scratch"])
})
