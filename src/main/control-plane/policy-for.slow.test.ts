import { execFileSync } from "node:child_process"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it } from "vitest"
import { policyReader } from "../../engine/read-policy-of.ts"
import { filesAt, workingFiles } from "../../lib/commit-files.ts"
import { gitSource } from "../../providers/source/git.ts"
import { testFolder } from "../../testing/folders.ts"
import { policyFor } from "./policy-for.ts"

const head = "version: 1\napp: shop\nregions: [{ name: live, listen: 8101 }]\n"
const parts = {
  policies: { get: async () => undefined, set: async () => {} },
  readPolicy: policyFor,
  namesOf: () => ["shop"],
}

it("reads the same Compose product from a commit and from the working folder, and nothing outside", async () => {
  const [repo, outside] = [testFolder(), join(testFolder(), "outside.env")]
  const text = `${head}build: { root: .. }\ncompose: { services: { web: { role: instance, port: 80 } } }`
  const files = {
    ".gitignore": "ignored.env",
    "apps/shop/immunity.yaml": text,
    "apps/shop/compose.yml": "include: [../web/compose.yml]",
    "apps/web/compose.yml":
      "services: { web: { build: ., env_file: [inside.env, outside.env, ignored.env], user: $WHO } }",
    "apps/web/.env": "WHO=node",
    "apps/web/Dockerfile": "FROM node:24",
    "apps/web/real.env": "A=1",
    "apps/web/ignored.env": "SECRET=1",
  }
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(repo, path)), { recursive: true })
    writeFileSync(join(repo, path), content)
  }
  writeFileSync(outside, "SECRET=2")
  symlinkSync("real.env", join(repo, "apps/web/inside.env"))
  symlinkSync(outside, join(repo, "apps/web/outside.env"))
  const git = (...args: string[]) =>
    execFileSync("git", ["-C", repo, "-c", "user.name=a", "-c", "user.email=a@b", ...args], {
      encoding: "utf8",
    }).trim()
  git("init", "--quiet", "--initial-branch=main")
  git("add", "--all")
  git("commit", "--quiet", "-m", "Add")

  const from = { url: repo, branch: "main", folder: "apps/shop" }
  const source = gitSource({ dir: testFolder() })
  const policyOf = await policyReader(parts, "shop", from)
  const read = await policyOf(text, () =>
    source.tree?.(from, git("rev-parse", "HEAD"), AbortSignal.timeout(60_000)),
  )

  const [web] = ("policy" in read && read.policy.run.compose?.containers) || []
  expect(web).toMatchObject({ build: { context: "web" }, defaults: [{ name: "WHO", value: "node" }] })
  expect(web?.envFiles.map(({ entries }) => entries)).toEqual([
    [{ name: "A", value: "1" }],
    undefined,
    undefined,
  ])
  const file = join(repo, "apps/shop/immunity.yaml")
  for (const local of [workingFiles(file), filesAt("HEAD", file)])
    expect(policyFor(text, undefined, ["shop"], from.folder, local)).toEqual(read)
})

it("opens no tree for a file without compose", async () => {
  const policyOf = await policyReader(parts, "shop", { url: "/git/shop", branch: "main" })
  expect(await policyOf(`${head}start: node .`, () => expect.unreachable())).toHaveProperty("policy")
})
