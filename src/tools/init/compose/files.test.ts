import { describe, expect, it } from "vitest"
import { planOf } from "../declared-plan.ts"
import { projectOf } from "../detect.fixture.ts"
import { type Answers, Questions } from "../questions.ts"
import { composeFile } from "./files.ts"
import { type Files, nodeImage, postgres, web } from "./product.fixture.ts"

const complete = { services: { web, db: postgres } }
const reloading = { services: { web: { ...web, command: "npm run dev" }, db: postgres } }

async function choose(files: Files, flags: Answers = {}) {
  const project = projectOf({ Dockerfile: nodeImage, "server.js": "", ...files })
  const { ask, choices } = new Questions(flags, false)
  return { chosen: await planOf(project, { ask, names: ["shop"], hasEngine: true }), choices }
}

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

describe("the files of production", () => {
  it.for(["prod", "coolify", "dokploy"])(
    "are one with %s in its name, and the choice is shown",
    async (word) => {
      const file = `compose.${word}.yaml`
      expect(await choose({ "compose.yaml": complete, [file]: complete })).toMatchObject({
        chosen: { files: [file] },
        choices: [expect.stringContaining(`Chose --from ${file} (others: compose.yaml`)],
      })
    },
  )

  it.for<[string, object, Files?]>([
    ["has a service without an image", { web: { restart: "always" } }],
    ["has a build, but not the database", { web: { build: ".", command: "node server.js" } }],
    ["depends on a service of the base", { web: { build: ".", depends_on: ["db"] } }],
    [
      "a script uses with the base",
      complete.services,
      { "deploy.sh": "docker compose -f compose.yaml \\\n  -f ./compose.prod.yaml up -d" },
    ],
  ])("are the base and an override that %s", async ([, services, others]) => {
    const { chosen } = await choose({
      "compose.yaml": complete,
      "compose.prod.yaml": { services },
      ...others,
    })
    expect(chosen).toMatchObject({
      files: ["compose.yaml", "compose.prod.yaml"],
      services: [{ name: "web" }, { name: "db" }],
    })
  })

  it("are a file without the database of the base if a script uses it alone", async () => {
    const { chosen } = await choose({
      "compose.yaml": complete,
      "compose.prod.yaml": { services: { web } },
      Makefile: "deploy:\n\tdocker compose -f compose.prod.yaml up -d",
    })
    expect(chosen).toMatchObject({ files: ["compose.prod.yaml"] })
  })

  it.for<[string, Files]>([
    ["is named for development", { "compose.dev.yaml": complete }],
    ["runs a development server", { "compose.yaml": reloading }],
    ["is for tests", { "e2e/compose.yaml": complete }],
    ["has only servers", { "compose.yaml": { services: { db: postgres } } }],
  ])("are none if the only one %s", async ([, files]) => {
    expect((await choose(files)).chosen).toMatchObject({ start: { dockerfile: "Dockerfile" } })
  })

  it("are those that --from names, even if they are for development", async () => {
    const files = { "compose.yaml": reloading, "extra.yml": { services: { cache: { image: "redis" } } } }
    const { chosen } = await choose(files, { from: "compose.yaml,extra.yml" })
    expect(chosen).toMatchObject({ services: [{ name: "web" }, { name: "db" }, { name: "cache" }] })
  })

  it("are listed if --from names a missing one", async () => {
    await expect(choose({ "compose.yaml": complete }, { from: "prod.yml" })).rejects.toThrow(
      '--from "prod.yml" is not possible here; use compose.yaml or Dockerfile',
    )
  })
})
