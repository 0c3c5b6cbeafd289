import { posix } from "node:path"
import { expect, it } from "vitest"
import { ancestors, isWithin } from "../../../lib/file-trees.ts"
import type { FileChange, FileFacts } from "../../../ports/containers.ts"
import { contentsOf, filesToInspect, foldersToList, type LayerChanges } from "./layer-contents.ts"

const image = [
  ...["/app/server.js", "/app/dist/main.js", "/app/public/index.html", "/app/public/avatars/default.png"],
  ...["/app/db/schema.rb", "/app/storage/.keep", "/app/media/index.php", "/app/data/countries.json"],
  ...[
    "/app/seed.db",
    "/app/lib/data/rates.json",
    "/etc/nginx/nginx.conf",
    "/root/.bashrc",
    "/var/lib/dpkg/status",
  ],
  ...["/var/cache/.keep", "/usr/share/doc/x"],
]

/** `written` ends with `/` for a folder, `!` for a SQLite header, and `~` if only its owner has changed. */
function judge(written: string, more: Partial<LayerChanges> = {}): string {
  const marks = new Map(written.split(" ").map((word) => [word.replace(/[/!~]$/, ""), word.at(-1)]))
  const paths = new Set([...marks.keys()].flatMap((path) => [...ancestors(path), path]))
  const changes = [...paths].map(
    (path): FileChange => ({
      path,
      what: image.some((file) => isWithin(file, [path])) ? "changed" : "added",
    }),
  )
  const layer = {
    ...{ changes, workingFolder: "/app", home: "/root", startedAt: 100_000 },
    ...{ mounted: ["/srv/kept", "/app/linked.db"], runtimeFolders: ["/root", "/var/cache", "/app/tmp"] },
    ...more,
  }
  const factsOf = (mark: string | undefined): FileFacts => ({
    kind: mark === "/" ? "folder" : mark === "!" ? "sqlite" : "file",
    bytes: 512,
    modifiedAt: mark === "~" ? 0 : 200_000,
  })
  const files = new Map(filesToInspect(layer).map((path) => [path, factsOf(marks.get(path))]))
  const namesIn = (folder: string) =>
    image.filter((file) => isWithin(file, [folder])).map((file) => posix.basename(file))
  const shipped = new Map(foldersToList(layer, files).map((folder) => [folder, namesIn(folder)]))
  const { data, isRewritten } = contentsOf(layer, files, shipped)
  return [
    ...data.map(({ path, isFile, isDatabase }) => `${path}${isFile ? "" : "/"}${isDatabase ? "!" : ""}`),
    ...(isRewritten ? ["rewritten"] : []),
  ].join(" ")
}

const many = (pattern: string): string =>
  Array.from({ length: 200 }, (_, i) => pattern.replace("*", String(i))).join(" ")

it.each([
  ["/app/dist/data/app.db /app/dist/data/app.db-wal", "/app/dist/data/!"],
  ["/app/instance/store!", "/app/instance/!"],
  ["/app/db.sqlite3 /app/db.sqlite3-journal", "/app/db.sqlite3!"],
  ["/app/store! /app/store-wal", "/app/store!"],
  ["/app/seed.db", "/app/seed.db!"],
  ["/app/db/production.sqlite3", "/app/db/production.sqlite3!"],
  ["/app/data/shop.db", "/app/data/shop.db!"],
  ["/app/data/notes.json", "/app/data/"],
  ["/app/storage/production.sqlite3 /app/storage/ab/cd/key", "/app/storage/!"],
  ["/app/uploads/", "/app/uploads/"],
  ["/app/uploads/tmp/a.log /app/uploads/2027/script.js", "/app/uploads/"],
  ["/app/static/uploads/a.png", "/app/static/uploads/"],
  ["/app/public/avatars/7.png", "/app/public/avatars/"],
  ["/app/public/photos/7.jpg", "/app/public/photos/"],
  ["/app/media/a.bin", "/app/media/"],
  ["/root/.local/share/shop/state.json", "/root/.local/share/shop/"],
  ["/root/.shop/shop.db", "/root/.shop/!"],
  ["/root/shop.db", "/root/shop.db!"],
  ["/var/lib/shop/main/shop.db", "/var/lib/shop/!"],
  ["/data/secret /etc/nginx/nginx.conf", "/data/ rewritten"],
  [`${many("/app/gen/*.js")} ${many("/app/notes/*.txt")} /app/z/shop.db`, "/app/z/! rewritten"],
])("finds data in %.80s", (written, expected) => expect(judge(written)).toBe(expected))

it.each([
  "/app/public/index.html",
  "/app/.env /app/config/generated.json",
  "/app/server.pid /app/error.log",
  "/app/logs/today.txt /app/data/cache/page.html /app/cache.db",
  "/app/staticfiles/admin/data/a.json /app/static/media/logo.png",
  "/app/node_modules/geo/data/cities.db",
  "/var/lib/dpkg/status /usr/lib/python3/data/a.db",
  "/app/seed.db~ /app/lib/data/rates.json~",
  `${many("/app/site/data/*.js")} /app/site/data/a.json /app/site/images/logo.png`,
])("finds only rewritten files in %.80s", (written) => expect(judge(written)).toBe("rewritten"))

it.each([
  "/app/shop/__pycache__/views.cpython-312.pyc",
  "/root/.npm/_logs/a.log /root/.config/configstore/update.json /root/.bash_history",
  "/tmp/data/a.db /run/shop.pid /var/cache/nginx/a /app/tmp/pids/server.pid",
  "/etc/hosts /srv/kept/ /app/linked.db",
])("needs no private layer for %s", (written) => expect(judge(written)).toBe(""))

it("keeps a working folder that is named for data and holds no code", () => {
  expect(judge("/data/shop.db /data/key", { workingFolder: "/data" })).toBe("/data/!")
  expect(judge("/work/db/shop.db", { workingFolder: "/work" })).toBe("/work/db/!")
})

it("suspects every file that appears after the start-up, except caches and logs", () => {
  const atStartUp = new Set(["/app", "/app/settings.json"])
  expect(
    judge("/app/settings.json /app/orders.csv /app/pages/home.md /app/a.log /app/cache/b", { atStartUp }),
  ).toBe("/app/orders.csv /app/pages/ rewritten")
})
