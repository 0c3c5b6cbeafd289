// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose files use this syntax for variables.
import { describe, expect, it } from "vitest"
import { resolveContainer } from "../../core/model/compose/values.ts"
import { containerIn, errorsIn, type Files, readProduct } from "./compose.fixture.ts"
import { load } from "./load.ts"
import { pathIn } from "./paths.ts"
import { mountParts, portParts } from "./short-forms.ts"
import { at, entriesOf, itemsOf, type Tree, textIn, valueIn } from "./yaml-tree.ts"

const withWeb = (keys: string): string => `services:\n  web:\n${keys.replaceAll(/^/gm, "    ")}\n`

const loaded = (committed: Files, files = ["compose.yaml"]) =>
  load({ files: Object.keys(committed), read: (path) => committed[path] }, files).services

const web = (keys: string, others: Files = {}) =>
  loaded({ "compose.yaml": withWeb(keys), ...others }).get("web")

/** With its variables replaced. */
function plain(tree: Tree | undefined): unknown {
  if (tree?.kind === "list") return tree.items.map(plain)
  if (tree?.kind === "text") return textIn(tree)
  if (tree?.kind !== "mapping") return undefined
  return Object.fromEntries(entriesOf(tree).map(([key, value]) => [key, plain(value)]))
}

const product = (text: string, others: Files = {}) =>
  readProduct(
    { compose: { services: { web: { role: "instance", port: 80 } } } },
    { "compose.yaml": text, ...others },
  )

function started(keys: string, others: Files = {}) {
  const container = containerIn(product(withWeb(`image: shop\n${keys}`), others), "web")
  return container && resolveContainer(container, {})
}

describe("variables", () => {
  const files = { ".env": "SET=own\nEMPTY=\n", ".env.example": "SET=no\nSHOWN=example\n" }

  it.for([
    ["${SET:-default}/$SET", "own/own", []],
    ["${SHOWN:-default}", "default", []],
    ["${EMPTY:-a}${MISSING-b}", "ab", []],
    ["${EMPTY-a}", "", []],
    ["${SHOWN:?required}", "${SHOWN}", ["SHOWN"]],
    ["${MISSING:-${OTHER:-{a}}}", "{a}", []],
    ["${MISSING:-{}", "{", []],
    ["${SET:+a}${MISSING:+b}", "a", []],
    ["$$SET $${SET} 5$", "$SET ${SET} 5$", []],
    ["$MISSING ${EMPTY:?a}", "${MISSING} ${EMPTY}", ["MISSING", "EMPTY"]],
  ] as const)("resolves %s", ([written, text, unset]) => {
    const value = at(web(`user: "${written}"`, files), "user")
    expect(value && valueIn(value)).toEqual({ text, unset })
  })

  it("uses neither an ignored file nor the variables of this process", () => {
    const texts: Files = { "compose.yaml": withWeb("user: $KEY $PATH"), ".env": "KEY=secret" }
    const { services } = load({ files: ["compose.yaml"], read: (path) => texts[path] }, ["compose.yaml"])
    expect(plain(services.get("web"))).toEqual({ user: "${KEY} ${PATH}" })
  })

  it("reads each env_file, and then the environment", () => {
    const container = started("env_file: [x/app.env, {path: raw.env, format: raw}]\nenvironment: {D: 1.10}", {
      "x/app.env": `# note\r\nexport A=a#b # note\r\nB="$A\\n\\$A"\nC='$A\nnext'\nD=old\n`,
      "raw.env": 'E="$A"',
    })
    expect(container?.env).toEqual({ A: "a#b", B: "a#b\n$A", C: "$A\nnext", D: "1.1", E: '"$A"' })
  })
})

describe("a service", () => {
  it("has ports in every syntax", () => {
    const service = web('ports: [3000, "[::1]:81:80/tcp", "53:53/udp", {target: 443, published: "8443"}]')
    expect(itemsOf(at(service, "ports")).map((port) => portParts(port).join())).toEqual([
      "3000,,",
      "80,81,tcp",
      "53,53,udp",
      "443,8443,",
    ])
  })

  it("has mounts in every syntax", () => {
    const service = web('volumes: [data:/a, /b, "./c:/c:ro,z", {type: bind, source: d, target: /d}]')
    expect(itemsOf(at(service, "volumes")).map((mount) => mountParts(mount).slice(1))).toEqual([
      ["data", "/a", false],
      [undefined, "/b", false],
      ["./c", "/c", true],
      ["d", "/d", false],
    ])
  })

  it("has the words of its commands", () => {
    expect(started(`command: sh -c "echo \\"$$A\\"" 'a  b' c\\ d\nentrypoint: ""`)).toMatchObject({
      command: ["sh", "-c", 'echo "$A"', "a  b", "c d"],
      entrypoint: [],
    })
  })

  it("takes the keys of an anchor that it does not have itself", () => {
    const text = `x-common: &common {restart: always, user: app}\n${withWeb("user: own\n<<: *common")}`
    expect(plain(loaded({ "compose.yaml": text }).get("web"))).toEqual({ restart: "always", user: "own" })
  })

  it("has values whose later lines are not indented, as Compose allows", () => {
    expect(plain(web("environment:\n  A: '{\n    1\n  }'\ncommand: [\na,\nb\n]"))).toEqual({
      environment: { A: "{ 1 }" },
      command: ["a", "b"],
    })
  })
})

describe("several files", () => {
  const contextOf = (service: Tree | undefined) => itemsOf(at(service, "build", "context")).map(pathIn)[0]

  it("merges an overriding file", () => {
    const services = loaded(
      {
        "compose.yaml": `${withWeb("build: app\ncommand: [a]\nenvironment: [A=1, B=1, C=1]\nports: [80]\nexpose: [81]")}  debug: {image: a}`,
        "prod.yaml": `${withWeb("build: {target: prod}\ncommand: [b]\nenvironment: {B: 2, C: !reset null}\nports: !override [90]\nexpose: [91]")}  debug: !reset`,
      },
      ["compose.yaml", "prod.yaml"],
    )
    expect(plain(services.get("web"))).toEqual({
      build: { context: "app", target: "prod" },
      command: ["b"],
      environment: { A: "1", B: "2" },
      ports: ["90"],
      expose: ["81", "91"],
    })
    expect(services.get("debug")?.kind).toBe("reset")
  })

  it("resolves an extended or included file in its own folder", () => {
    const services = loaded({
      "compose.yaml": `include: [db/compose.yaml]\n${withWeb("extends: {file: app/base.yaml, service: app}")}`,
      "app/base.yaml": "services: {base: {build: .}, app: {extends: base, user: app}}",
      "db/compose.yaml": "services: {db: {image: 'postgres:${VERSION}', build: ./image}}",
      "db/.env": "VERSION=17",
    })
    expect([...services].map(([name, one]) => [name, plain(one), contextOf(one)])).toMatchObject([
      ["db", { image: "postgres:17" }, "db/image"],
      ["web", { user: "app" }, "app"],
    ])
  })

  it("reads version 1 of the format", () => {
    const read = product("web: {build: ., dockerfile: Web}", { Web: "FROM node" })
    expect(containerIn(read, "web")?.build).toMatchObject({ context: ".", dockerfile: "Web" })
  })

  it.for([
    `include: [oci://example.com/a]\n${withWeb("image: a")}`,
    withWeb("image: a\nextends: {file: ../a.yaml, service: a}"),
  ])("refuses a file that is remote or outside the project (%#)", (text) => {
    expect(errorsIn(product(text)).join()).toContain("only files of the commit are read")
  })
})

const doubling = (line: (index: number) => string) =>
  Array.from({ length: 22 }, (_, index) => line(index)).join("\n")

it.for([
  ["services:\n  web: [", "compose.yaml, line 2:"],
  [withWeb("build:\u00a0.\nimage: a"), "line 3: a no-break space"],
  ["", "compose.yaml has no services"],
  ["- a", "line 1: the file has a list"],
  [withWeb("image: [a]"), "line 3: services.web.image has a list; write a string"],
  [withWeb("image: a\nimage: b"), 'line 4: services.web has "image"; this key appears twice'],
  [withWeb("image: a\nenvironment: A=1"), 'services.web.environment has "A=1"; write a mapping'],
  [withWeb("image: a\ncommand: a 'b"), "close its quote"],
  [withWeb("image: *a"), "*a is unknown"],
  [withWeb("extends: web"), "web in compose.yaml extends itself"],
  [withWeb("extends: {file: a.yaml, service: a}"), "a.yaml is missing or ignored by git"],
  ["include: [{path: a.yml, env_file: large.env}]", "a value in large.env exceeds 1 MB"],
  ["include: [compose.yaml]", "that file includes this one"],
  ["a: &a [*a]", "use fewer aliases"],
  [`a0: &a0 a\n${doubling((n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`)}`, "use fewer aliases"],
  ["services:\n  web:\n    build:\n   image: a\n", "must start at the same column"],
] as const)("explains mistake %#", ([text, problem]) => {
  const others = { "a.yml": "", "large.env": `A=a\n${doubling(() => "A=$A$A")}` }
  expect(errorsIn(product(text, others)).join()).toContain(problem)
})
