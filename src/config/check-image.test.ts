import { expect, it } from "vitest"
import { type Read, readPolicy } from "./read-policy.ts"

const image = "build: { dockerfile: ./docker/Dockerfile }"
const read = (keys: string, region = ""): Read =>
  readPolicy(`version: 1\napp: shop\n${keys}\nregions: [{ name: prod, listen: 8101${region} }]\n`, {
    file: "immunity.yaml",
  })

it("needs no start for a Dockerfile, and leaves the health check to the image unless the file has one", () => {
  expect(read(image)).toMatchObject({
    policy: {
      build: { dockerfile: "docker/Dockerfile" },
      run: { start: "", fromDockerfile: true, health: { fromImage: true } },
    },
  })
  const own = read(`${image}\nrun: { health: { path: /up }, data: /data }`, ", servers: [web1]")
  expect(own).toHaveProperty("policy.run.health.path", "/up")
  expect(own).not.toHaveProperty("policy.run.health.fromImage")
})

it("gives an instance a private layer for writable: /, and for a data file", () => {
  expect(read(`${image}\nrun: { writable: [/, tmp], data: /data }`)).toMatchObject({
    policy: { run: { privateLayer: true, writable: ["tmp"], data: ["/data"] } },
  })
  expect(read(`${image}\nrun: { data: [uploads, { file: db.sqlite3 }] }`)).toMatchObject({
    policy: { run: { privateLayer: true, data: ["uploads"], dataFiles: ["db.sqlite3"] } },
  })
  expect(read("build: { dockerfile: Dockerfile, target: web }")).toHaveProperty("policy.build.target", "web")
})

it.each([
  [
    "start: ./shop\nrun: { writable: / }",
    "",
    "makes a whole image writable, which requires build.dockerfile",
  ],
  ["start: ./shop\nrun: { data: [{ file: a.db }] }", "", "is a single file, which requires build.dockerfile"],
  ["start: ./shop\nbuild: { target: web }", "", "requires build.dockerfile"],
  ["build: { dockerfile: Dockerfile, target: web, by: ci }", "", "pass --target web"],
  [`${image}\nrun: { data: [{ file: db/a.db }], writable: db }`, "", "overlaps run.data"],
  [`${image}\nrun: { data: / }`, "", "a folder inside the application"],
  ["start: ./shop\nrun: { data: /data }", "", "requires build.dockerfile"],
  [`${image}\nrun: { writable: /proc/sys }`, "", "belongs to the container engine"],
  [`${image}\nrun: { env: { PORT: http } }`, "", 'run.env.PORT is "http"'],
  [`${image}\nstatic: dist`, "", "static and build.dockerfile cannot both be set"],
  ["build: { dockerfile: ../Dockerfile }", "", "a file of the project"],
  [image, ", servers: [web1]", "run: { health: { path: / } }"],
])("rejects %j%s", (keys, region, message) => {
  expect(read(keys, region)).toMatchObject({ problems: [{ message: expect.stringContaining(message) }] })
})
