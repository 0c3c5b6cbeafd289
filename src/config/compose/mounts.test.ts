import { expect, it } from "vitest"
import { dataFolder, dataFolderName } from "../../core/model/data-folder.ts"
import { containerIn, errorsIn, type Files, policyIn, readProduct } from "./compose.fixture.ts"
import { folderName } from "./mounts.ts"

const committed: Files = {
  "api/Dockerfile": "FROM node:24",
  "nginx.conf": "",
  "public/index.html": "",
  "uploads/.gitkeep": "",
  settings: "-> public",
  escape: "-> ../../etc",
}

/** `api` is built, and `proxy` is not. */
function read(
  api: readonly unknown[],
  declared: object = {},
  proxy: readonly unknown[] = [],
  role = "instance",
) {
  const services = { api: { build: "api", volumes: api }, proxy: { image: "redis", volumes: proxy } }
  return readProduct(
    { compose: { services: { api: { role: "instance", port: 80, ...declared }, proxy: role } } },
    { ...committed, "compose.yml": JSON.stringify({ services, volumes: { static: null } }) },
  )
}

it.each([
  ["static:/app/static", {}, { kind: "data", folder: "volumes/static" }],
  ["static:/app/static", { writable: ["/app/static"] }, { kind: "group", name: "volumes/static" }],
  ["/app/state", {}, { kind: "data", folder: "containers/api/app/state" }],
  ["./uploads:/up", {}, { kind: "data", folder: "mounts/uploads", seed: "uploads" }],
  ["./media:/up", {}, { kind: "data", folder: "mounts/media", seed: "media" }],
  ["./cache:/c", { writable: ["/c"] }, { kind: "group", name: "mounts/cache" }],
  ["./public:/srv", { data: ["/srv"] }, { kind: "data", folder: "mounts/public", seed: "public" }],
  ["./public:/srv", { writable: ["/srv"] }, { kind: "commit", path: "public" }],
  ["./public:/srv:ro", {}, { kind: "commit", path: "public", isReadOnly: true }],
  ["./settings:/etc/app", {}, { kind: "commit", path: "public" }],
  ["./nginx.conf:/n.conf", {}, { kind: "commit", path: "nginx.conf" }],
  [`\${PWD}:/app`, {}, { kind: "commit", path: "." }],
  ["./key.pem:/key.pem:ro", {}, { kind: "value", key: "file.key.pem" }],
  ["./a.db:/a.db", { data: [{ file: "/a.db" }] }, { kind: "data", folder: "mounts/a.db", isFile: true }],
  ["/srv/files:/files", { data: ["/files"] }, { kind: "data", folder: "host/srv/files" }],
  [
    { type: "volume", source: "static", target: "/css", volume: { subpath: "css" } },
    {},
    { folder: "volumes/static", subpath: "css" },
  ],
  [{ type: "tmpfs", target: "/t", tmpfs: { size: "1m" } }, {}, { kind: "tmpfs", options: "size=1048576" }],
])("mounts %j with %j", (volume, declared, mount) => {
  expect(containerIn(read([volume], declared), "api")?.mounts).toMatchObject([mount])
})

it.each([
  ["./public:/srv", /"data: \[\/srv\]".*"writable: \[\/srv\]"/],
  ["./a.db:/a.db", /data: \[\{ file: \/a.db \}\].*:ro/],
  ["/srv/files:/files", /outside the commit/],
  ["~/.ssh:/keys:ro", /outside the commit/],
  ["./escape/app:/x:ro", /outside the commit/],
  ["/var/run/docker.sock:/var/run/docker.sock", /engine's socket/],
  ["other:/x", /add other under the top-level key volumes/],
  [`\${WHERE}:/x`, /WHERE has no value.*build\.env/],
])("stops at %s", (volume, message) => {
  expect(errorsIn(read([volume]))).toEqual([expect.stringMatching(message)])
})

it("gives a reader the same data as the writer, also of a part of it", () => {
  const found = read(["./uploads:/up"], {}, ["./uploads:/all:ro", "./uploads/avatars:/avatars:ro"])
  expect(policyIn(found).run.data).toEqual(["mounts/uploads"])
  expect(containerIn(found, "proxy")?.mounts).toMatchObject([
    { kind: "data", folder: "mounts/uploads", isReadOnly: true },
    { kind: "data", folder: "mounts/uploads", subpath: "avatars" },
  ])
})

it("gives a writable path inside a volume to every container that mounts the volume", () => {
  const found = read(["static:/vol"], { writable: ["/vol/css"] }, ["static:/srv:ro"])
  expect(containerIn(found, "proxy")?.mounts).toEqual([
    { kind: "data", folder: "volumes/static", target: "/srv", isReadOnly: true },
    { kind: "group", name: "volumes/static/css", target: "/srv/css", isReadOnly: true },
  ])
})

it("keeps data inside mounted code for all who mount it, but not the image's packages", () => {
  const found = read([".:/app", "/app/node_modules"], { data: ["/app/public/media"] }, ["./public:/srv:ro"])
  expect(containerIn(found, "api")?.mounts.map(({ kind }) => kind)).toEqual(["commit", "group", "data"])
  expect(containerIn(found, "proxy")?.mounts).toMatchObject([
    { kind: "commit" },
    { target: "/srv/media", folder: "mounts/public/media" },
  ])
})

it("adds no mount for data that a volume already keeps", () => {
  const found = read(["static:/vol"], { data: ["/vol/a", { file: "/vol/b.db" }] })
  expect(containerIn(found, "api")?.mounts).toEqual([
    { kind: "data", folder: "volumes/static", target: "/vol" },
  ])
})

it("refuses storage that a service shares", () => {
  expect(errorsIn(read(["static:/a"], {}, ["static:/data"], "service"))).toEqual([
    expect.stringContaining("api mounts it too"),
  ])
})

it("gives different places different valid names on the server", () => {
  const paths = [
    "a/b",
    "a__b",
    "a_/b",
    "a/_b",
    "a b",
    "a-b",
    "é",
    "è",
    "x".repeat(99),
    "a/".repeat(12).slice(0, -1),
  ]
  const names = ["mounts", ...paths.map((path) => `mounts/${path}`)].map(folderName)
  for (const name of names) expect(name).toMatch(new RegExp(dataFolder))
  expect(new Set(names.map(dataFolderName)).size).toBe(names.length)
})
