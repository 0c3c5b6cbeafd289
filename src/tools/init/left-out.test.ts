import { expect, it } from "vitest"
import {
  type Choices,
  type Files,
  nodeImage,
  proposed,
  repositoryWith,
  web,
} from "./compose/product.fixture.ts"
import { planOf } from "./declared-plan.ts"
import { leftOutOfProduct } from "./left-out.ts"
import { Questions } from "./questions.ts"

const proxy = { image: "nginx", ports: ["80:80"], volumes: ["./site.conf:/etc/nginx/conf.d/site.conf:ro"] }
const settings = (rule: string) => ({
  "site.conf": `server { ${rule}; location / { proxy_pass http://web:3000; } }`,
})
const guarded = settings('auth_basic "Shop"')
const bypassed = "proxy asks for a password (auth_basic), and requests do not pass through it"

const api = { build: "api", ports: ["3000:3000"] }
const apart = { "api/Dockerfile": nodeImage, "api/server.js": "" }
const packageWith = (...names: readonly string[]) => ({
  dependencies: Object.fromEntries(names.map((name) => [name, "1"])),
})

it.for<[string, object, Files, Choices, string[]]>([
  ["nothing if every service runs", { web, proxy, worker: { build: "." } }, guarded, {}, []],
  ["nothing for a one-off task", { web, seed: { build: "." } }, {}, {}, []],
  [
    "a service without a role",
    { web, worker: { build: "." } },
    {},
    { role: "worker=none" },
    ["worker has the role none"],
  ],
  ["the password of a proxy that does not run", { web, proxy }, guarded, { role: "proxy=none" }, [bypassed]],
  ["the password of a proxy that is not the entry", { web, proxy }, guarded, { service: "web" }, [bypassed]],
  [
    "nothing for a proxy without a password",
    { web, proxy },
    settings("auth_basic off"),
    { role: "proxy=none" },
    [],
  ],
  [
    "the password of a proxy on the server",
    { web },
    { "deploy/site.conf": 'auth_basic "Shop"; proxy_pass http://127.0.0.1:3000;' },
    {},
    ["deploy/site.conf asks for a password (auth_basic), and no container uses it"],
  ],
  [
    "a front end that no image has",
    { api },
    { ...apart, "client/package.json": packageWith("vue") },
    {},
    ["no container serves the front end in client"],
  ],
  [
    "nothing for an application for phones",
    { api },
    { ...apart, "client/package.json": packageWith("react-dom", "expo") },
    {},
    [],
  ],
  [
    "all code if no image is built",
    { web: { image: "ghcr.io/team/shop", ports: [3000] } },
    {},
    { dockerfile: "web=none", role: "web=instance" },
    [expect.stringContaining("no image is built from the repository")],
  ],
])("with compose, it names %s", ([, definitions, files, choices, expected]) => {
  const { project, services, policy } = proposed(definitions, files, choices)
  expect(leftOutOfProduct(project, services, policy, true)).toEqual(expected)
})

it("names a front end inside the context of an image if the front page is no HTML", () => {
  const { project, services, policy } = proposed({ web }, { "client/package.json": packageWith("vue") })
  expect(
    [true, false].map((servesPages) => leftOutOfProduct(project, services, policy, servesPages)),
  ).toEqual([[], ["no container serves the front end in client"]])
})

it.for<[string, object, string[]]>([
  ["nothing for one image", { web }, []],
  ["a second image", { web, api }, ["the service api of the Compose file does not run"]],
  ["the password of a proxy", { web, proxy }, [bypassed]],
  [
    "the password of Traefik",
    { web: { ...web, labels: ["traefik.http.middlewares.staff.basicauth.users=ana:x"] } },
    ["Traefik controls access to web, and does not run"],
  ],
])("without compose, it names %s", async ([, services, leftOut]) => {
  const project = repositoryWith(services, { ...apart, ...guarded })
  const { ask } = new Questions({}, false)
  const plan = await planOf(project, {
    ask,
    names: [],
    hasEngine: true,
    noComposeBecause: "of --no-services",
  })
  expect(plan).toMatchObject({ start: { dockerfile: "Dockerfile" }, leftOut })
})
