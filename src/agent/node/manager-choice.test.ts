import { describe, expect, it } from "vitest"
import { chooseManager, type Manager, type Project } from "./manager-choice.ts"

const pnpmLock = (format: string) => ({ lock: `lockfileVersion: ${format}\n` })
const yarnLock = (format: number) => ({ lock: `# generated\r\n\r\n__metadata:\r\n  version: ${format}\r\n` })
const manifests = (...all: readonly object[]) => ({ manifests: all.map((one) => JSON.stringify(one)) })
const chosen = (manager: Manager, project: Partial<Project>, node = "22.20.0"): string => {
  const choice = chooseManager(manager, { manifests: [], ...project }, node)
  return choice.kind === "npm" ? `${choice.name}@${choice.range}` : choice.path
}

describe("the version of a package manager", () => {
  it.each<[string, Manager, Partial<Project>]>([
    ["pnpm@9.1.0", "pnpm", { ...manifests({ packageManager: "pnpm@9.1.0+sha512.ab" }), ...pnpmLock("5.4") }],
    ["pnpm@9.1.0", "pnpm", manifests({}, { packageManager: "pnpm@9.1.0" })],
    ["pnpm@8.1.0", "pnpm", { override: "8.1.0", ...manifests({ packageManager: "pnpm@9.1.0" }) }],
    ["pnpm@>=7.0.0 8", "pnpm", { ...manifests({ engines: { pnpm: ">=7" } }), ...pnpmLock("'6.0'") }],
    ["pnpm@>=10.0.0 10", "pnpm", { ...manifests({ engines: { pnpm: ">=10" } }), ...pnpmLock("'9.0'") }],
    ["pnpm@7", "pnpm", { ...manifests({ packageManager: "yarn@1.22.0" }), ...pnpmLock("5.4") }],
    ["pnpm@9", "pnpm", { ...manifests({ packageManager: "pnpm@https://example.com/a.tgz" }) }],
    ["pnpm@9", "pnpm", { ...pnpmLock("'9.0'"), settings: "packages:\n  - apps/*\n" }],
    ["pnpm@10", "pnpm", { ...pnpmLock("'9.0'"), settings: "onlyBuiltDependencies: [esbuild]\n" }],
    ["pnpm@11", "pnpm", { ...pnpmLock("'9.0'"), settings: "allowBuilds: { esbuild: true }\n" }],
    ["yarn@1", "yarn", { lock: "# yarn lockfile v1\n", manifests: ["{,}"] }],
    ["@yarnpkg/cli-dist@4.5.0", "yarn", manifests({ packageManager: "yarn@4.5.0" })],
    ["@yarnpkg/cli-dist@3", "yarn", yarnLock(6)],
    ["@yarnpkg/cli-dist@>=4.0.0 <4.14.0", "yarn", yarnLock(8)],
    [".yarn/releases/y.cjs", "yarn", { ...yarnLock(8), settings: 'yarnPath: ".yarn/releases/y.cjs"\n' }],
  ])("is %s (case %#)", (expected, manager, project) => expect(chosen(manager, project)).toBe(expected))

  it("fits the build's Node", () => {
    expect(chosen("pnpm", {}, "16.20.0")).toBe("pnpm@8")
    expect(chosen("pnpm", { settings: "allowBuilds: {}" }, "20.20.0")).toBe("pnpm@10")
  })

  it("is never an override that is no version", () => {
    expect(() => chosen("pnpm", { override: "file:/tmp/a" })).toThrow("build.env.PNPM_VERSION")
  })
})
