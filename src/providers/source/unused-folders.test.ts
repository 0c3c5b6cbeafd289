import { describe, expect, it } from "vitest"
import { unusedFolders } from "./unused-folders.ts"

type Files = Readonly<Record<string, string | object>>

const workspace: Files = {
  "package.json": { workspaces: ["apps/*", "./packages/*/"] },
  "apps/web/package.json": { name: "web" },
  "apps/api/package.json": { name: "api", dependencies: { db: "*" } },
  "packages/db/package.json": { name: "db" },
  "packages/ui/package.json": { name: "@co/ui" },
}
const unused = (files: Files, submodules: readonly string[] = []): string => {
  const texts = Object.entries({ ...workspace, ...files }).map(
    ([path, content]) => [path, typeof content === "string" ? content : JSON.stringify(content)] as const,
  )
  const folders = unusedFolders({ manifests: new Map(texts), submodules }, "apps/web")
  return folders.map((folder) => folder.replace(/.*\//, "")).join(" ")
}
const web = (manifest: object): Files => ({ "apps/web/package.json": manifest })

describe("the folders that an application does not use", () => {
  it.each<[string, Files, string]>([
    ["are all others if it depends on none", {}, "api db ui"],
    ["exclude a dependency", web({ devDependencies: { "@co/ui": "^1" } }), "api db"],
    ["exclude the dependencies of a dependency", web({ dependencies: { api: "workspace:*" } }), "ui"],
    ["exclude an alias", web({ dependencies: { look: "workspace:@co/ui@*" } }), "api db"],
    ["exclude a linked folder", web({ dependencies: { x: "link:../../packages/ui" } }), "api db"],
    ["exclude what its scripts select", web({ scripts: { build: "pnpm --filter db... build" } }), "api ui"],
    ["exclude what tsconfig.json names", { "apps/web/tsconfig.json": '"@/*": ["../api/src/*"] // x' }, "ui"],
    ["exclude what its file names", { "apps/web/immunity.yaml": "migrations: [packages/db/**]" }, "api ui"],
    [
      "exclude what its file selects",
      { "apps/web/immunity.yaml": "release: yarn workspace db up" },
      "api ui",
    ],
    [
      "exclude the root's dependencies",
      { "package.json": { workspaces: { packages: ["*/*"] }, devDependencies: { db: "*" } } },
      "api ui",
    ],
    ["follow pnpm-workspace.yaml", { "pnpm-workspace.yaml": "packages: ['**', '!packages/ui']" }, "api db"],
    ["include another application", { "package.json": {}, "jobs/mail/immunity.yaml": "" }, "mail"],
    ["are none if a manifest is unreadable", { "packages/ui/package.json": "{,}" }, ""],
  ])("%s", (_, files, expected) => expect(unused(files)).toBe(expected))

  it("are none if a package is a submodule, whose dependencies are unknown", () => {
    expect(unused({}, ["packages/theme"])).toBe("")
    expect(unused({}, ["vendor/theme"])).toBe("api db ui")
  })
})
