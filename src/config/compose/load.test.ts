// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose files use this syntax for variables.
import { describe, expect, it, vi } from "vitest"
import { projectOf } from "../detect.fixture.ts"
import { composeFile, type Resolver, readCompose } from "./read.ts"

type Files = Readonly<Record<string, string>>

function read(committed: Files, files = ["compose.yaml"], resolve?: Resolver) {
  const compose = readCompose(projectOf(committed), files, resolve)
  if ("problem" in compose) throw new Error(compose.problem)
  return compose
}

const withWeb = (keys: string): string => `services:\n  web:\n${keys.replaceAll(/^/gm, "    ")}\n`
const web = (keys: string, others: Files = {}) =>
  read({ "compose.yaml": withWeb(keys), ...others }).services[0]
const value = (text: string, from = "compose.yaml", unset: string[] = []) => ({ text, from, unset })

it("recognizes the names of Compose files", () => {
  const names = [
    "compose.yaml",
    "docker-compose.prod.yml",
    "production.compose.yml",
    "a/compose-postgres.yaml",
  ]
  const others = ["composer.yaml", "decompose.yml", "compose/traefik.yml", "compose.json"]
  expect([...names, ...others].filter((name) => composeFile.test(name))).toEqual(names)
})

describe("variables", () => {
  const files = { ".env": "SET=own\nEMPTY=\n", ".env.example": "SET=no\nSHOWN=example\nBLANK=\n" }

  it.each([
    ["${SET:-default}/$SET", value("own/own", ".env")],
    ["${SHOWN:-default}", value("default")],
    ["${EMPTY:-a}${MISSING-b}", value("ab")],
    ["${EMPTY-a}", value("", ".env")],
    ["${SHOWN:?required}", value("example", ".env.example")],
    ["${MISSING:-${OTHER:-{a}}}", value("{a}")],
    ["${MISSING:-{}", value("{")],
    ["${SET:+a}${MISSING:+b}", value("a")],
    ["$$SET $${SET} 5$", value("$SET ${SET} 5$")],
    [
      "$MISSING ${BLANK} ${EMPTY:?a}",
      value("${MISSING} ${BLANK} ${EMPTY}", "compose.yaml", ["MISSING", "BLANK", "EMPTY"]),
    ],
  ])("resolves %s", (text, expected) => {
    expect(web(`environment: {A: "${text}"}`, files)?.environment.A).toEqual(expected)
  })

  it("uses neither an ignored file nor the variables of this process", () => {
    const ignored = { ".env": "KEY=secret\nMORE=secret", ".env.example": "KEY=secret" }
    const text = withWeb("env_file: .env\nenvironment: [KEY, PATH]")
    const project = { ...projectOf({ "compose.yaml": text, ...ignored }), files: ["compose.yaml"] }
    const environment = { KEY: { text: "${KEY}" }, PATH: { text: "${PATH}" } }
    const compose = readCompose(project, ["compose.yaml"])
    expect(compose).toMatchObject({ services: [{ environment, envFiles: [{ readFrom: undefined }] }] })
    expect(JSON.stringify(compose)).not.toContain("secret")
  })

  it("reads each env_file or its example, and then the environment", () => {
    const from = "x/app.env.sample"
    const service = web("env_file: [x/app.env, {path: raw.env, format: raw}]\nenvironment: {D: 1.10}", {
      [from]: `# note\r\nexport A=a#b # note\r\nB="$A\\n\\$A"\nC='$A\nnext'\nD=old\n`,
      "raw.env": 'E="$A"',
    })
    expect(service?.environment).toEqual({
      A: value("a#b", from),
      B: value("a#b\n$A", from),
      C: value("$A\nnext", from),
      D: value("1.1"),
      E: value('"$A"', "raw.env"),
    })
    expect(service?.envFiles[0]).toEqual({ path: "x/app.env", readFrom: from })
  })

  it("keeps an image, a port and a mount whose variables are unset", () => {
    expect(web('image: shop:${TAG}\nports: ["${PORT:?a:b}:80"]\nvolumes: ["${DATA}:/data"]')).toMatchObject({
      image: "shop:${TAG}",
      ports: [{ target: 80, published: undefined }],
      mounts: [{ kind: "bind", source: "${DATA}", target: "/data" }],
    })
  })
})

describe("a service", () => {
  it("has the TCP ports of every syntax", () => {
    const service =
      web(`ports: [3000, "[::1]:81:80/tcp", "53:53/udp", "90-91:70-71", {target: 443, published: "8443"}]
expose: [80, "9000"]
labels: [traefik.http.services.web.loadbalancer.server.port=8000]`)
    expect(service?.ports.map(({ published = "", target }) => `${published}:${target}`).join(" ")).toBe(
      ":3000 81:80 90:70 8443:443 :9000 :8000",
    )
    expect(service?.otherKeys).toEqual(["labels", "ports"])
  })

  it("has paths relative to the project's root", () => {
    const text = withWeb(`build: {context: .., dockerfile: docker/Web}
volumes: [data:/a/, /b, "./c:/c:ro,z", ../../d:/d, ~/e:/e, $PWD/f:/f, {type: bind, source: g, target: /g}]
tmpfs: /h:size=1m`)
    const [service] = read({ "docker/compose.yaml": text }, ["docker/compose.yaml"]).services
    expect(service?.build).toMatchObject({ context: ".", dockerfile: "docker/Web" })
    expect(service?.mounts.map((mount) => Object.values(mount).join())).toEqual([
      "volume,data,/a,false",
      "volume,,/b,false",
      "bind,docker/c,/c,true",
      "bind,../d,/d,false",
      "bind,~/e,/e,false",
      "bind,docker/f,/f,false",
      "bind,docker/g,/g,false",
      "tmpfs,,/h,false",
    ])
  })

  it("has the words of its commands", () => {
    expect(
      web(
        `command: sh -c "echo \\"$$A\\"" 'a  b' c\\ d && lost\nentrypoint: ""\nhealthcheck: {test: a || b}`,
      ),
    ).toMatchObject({
      command: ["sh", "-c", 'echo "$A"', "a  b", "c d"],
      entrypoint: [],
      healthTest: ["sh", "-c", "a || b"],
    })
    expect(web("command: a\\tb 2>&1")?.command).toEqual(["a\tb"])
    expect(web("healthcheck: {test: [CMD, a], disable: true}")?.healthTest).toBeUndefined()
  })

  it("has dependencies, aliases and the keys that are not represented", () => {
    const compose = read({
      "compose.yaml": `x-common: &common {restart: always, user: app}
services:
  web:
    <<: *common
    links: ["db:sql"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {replicas: 2, resources: {}}
    x-note: a
  db: {container_name: main, profiles: [data], networks: {back: {aliases: [pg]}}}
volumes: {data: }
networks: {back: }`,
    })
    const dependsOn = [
      { name: "db", mustComplete: false },
      { name: "migrate", mustComplete: true },
    ]
    expect(compose).toMatchObject({
      services: [
        { name: "web", restart: "always", replicas: 2, dependsOn, otherKeys: ["deploy.resources", "user"] },
        { name: "db", aliases: ["main", "pg", "sql"], profiles: ["data"], otherKeys: ["networks"] },
      ],
      volumes: ["data"],
      otherKeys: ["networks"],
    })
  })
})

describe("several files", () => {
  it("merges an overriding file", () => {
    const { services } = read(
      {
        "compose.yaml": `${withWeb("build: app\ncommand: [a]\nenvironment: [A=1, B=1, C=1]\nports: [80]\nexpose: [81]\nvolumes: [old:/data]")}  debug: {image: a}`,
        "prod.yaml": `${withWeb("build: {target: prod}\ncommand: [b]\nenvironment: {B: 2, C: !reset null}\nports: !override [90]\nexpose: [91]\nvolumes: [new:/data]")}  debug: !reset`,
      },
      ["compose.yaml", "prod.yaml"],
    )
    expect(services).toMatchObject([
      {
        build: { context: "app", target: "prod" },
        command: ["b"],
        ports: [{ target: 90 }, { target: 81 }, { target: 91 }],
        mounts: [{ source: "new" }],
      },
    ])
    expect(services[0]?.environment).toEqual({ A: value("1"), B: value("2", "prod.yaml") })
  })

  it("resolves an extended or included file in its own folder", () => {
    const { services } = read({
      "compose.yaml": `include: [db/compose.yaml]\n${withWeb("extends: {file: app/base.yaml, service: app}")}`,
      "app/base.yaml": "services: {base: {build: .}, app: {extends: base, user: app}}",
      "db/compose.yaml": "services: {db: {image: 'postgres:${VERSION}', volumes: ['./data:/data']}}",
      "db/.env": "VERSION=17",
    })
    expect(services).toMatchObject([
      { name: "db", image: "postgres:17", mounts: [{ source: "db/data" }] },
      { name: "web", build: { dockerfile: "app/Dockerfile" }, otherKeys: ["user"] },
    ])
  })

  it("reads version 1 of the format", () => {
    expect(read({ "compose.yaml": "web: {build: ., dockerfile: Web}" })).toMatchObject({
      services: [{ name: "web", build: { dockerfile: "Web" } }],
      otherKeys: [],
    })
  })

  it("lists what is remote or outside the project, and does not give it to Compose", () => {
    const text = `include: [oci://example.com/a]\n${withWeb("extends: {file: ../a.yaml, service: a}")}`
    const resolve = vi.fn()
    const compose = read({ "compose.yaml": text }, ["compose.yaml"], resolve)
    expect(compose).toMatchObject({ otherKeys: ["include"], services: [{ otherKeys: ["extends"] }] })
    expect(resolve).not.toHaveBeenCalled()
  })

  it.each([
    ['{"services": {"web": {"image": "${A:-theirs}"}}}', "compose", "theirs"],
    ["{", "specification", "own"],
    [undefined, "specification", "own"],
  ])("uses the output %s of Compose only if it is valid", (output, resolvedBy, image) => {
    const compose = read({ "compose.yaml": withWeb("image: own") }, ["compose.yaml"], () => output)
    expect(compose).toMatchObject({ resolvedBy, services: [{ image }] })
  })
})

const doubling = (line: (index: number) => string) =>
  Array.from({ length: 22 }, (_, index) => line(index)).join("\n")

it.each([
  ["services:\n  web: [", "compose.yaml, line 2:"],
  [withWeb("build:\u00a0.\nimage: a"), "line 3: a no-break space"],
  ["", "compose.yaml has no services"],
  ["- a", "line 1: the file has a list"],
  [withWeb("image: [a]"), "line 3: services.web.image has a list; write a string"],
  [withWeb("image: a\nimage: b"), 'line 4: services.web has "image"; this key appears twice'],
  [withWeb("environment: A=1"), 'services.web.environment has "A=1"; write a mapping'],
  [withWeb("command: a 'b"), "close its quote"],
  [withWeb("image: *a"), "*a is unknown"],
  [withWeb("extends: web"), "web in compose.yaml extends itself"],
  [withWeb("extends: {file: a.yaml, service: a}"), "a.yaml is missing or ignored by git"],
  [withWeb("env_file: large.env"), "a value in large.env exceeds 1 MB"],
  ["include: [compose.yaml]", "that file includes this one"],
  ["a: &a [*a]", "use fewer aliases"],
  [`a0: &a0 a\n${doubling((n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`)}`, "use fewer aliases"],
])("explains mistake %#", (text, problem) => {
  const project = projectOf({ "compose.yaml": text, "large.env": `A=a\n${doubling(() => "A=$A$A")}` })
  expect(readCompose(project, ["compose.yaml"])).toEqual({ problem: expect.stringContaining(problem) })
})

it("reads values whose later lines are not indented, as Compose does", () => {
  const service = web("environment:\n  A: '{\n    1\n  }'\ncommand: [\na,\nb\n]")
  expect([service?.environment.A?.text, service?.command]).toEqual(["{ 1 }", ["a", "b"]])
})

it("does not indent a key that is out of line", () => {
  expect(() => read({ "compose.yaml": "services:\n  web:\n    build:\n   image: a\n" })).toThrow(
    /must start at the same column/,
  )
})
