import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { buffer } from "node:stream/consumers"
import { beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { gitSource } from "./git.ts"
import { readAddress } from "./git-address.ts"
import { submoduleAddress } from "./submodules.ts"

let folder: string
beforeEach(() => {
  folder = testFolder()
})

const env = {
  PATH: process.env.PATH,
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_CONFIG_GLOBAL: "/dev/null",
  ...Object.fromEntries(
    ["AUTHOR", "COMMITTER"].flatMap((by) => [
      [`GIT_${by}_NAME`, "e"],
      [`GIT_${by}_EMAIL`, "e@x"],
    ]),
  ),
}
const signal = new AbortController().signal
const git = (repo: string, ...args: string[]): string =>
  execFileSync("git", ["-C", join(folder, repo), "-c", "protocol.file.allow=always", ...args], {
    env,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
  }).trim()

/** Commits these files in a repository, which is created if missing. */
const commit = (repo: string, files: Record<string, string>): string => {
  if (!existsSync(join(folder, repo)))
    execFileSync("git", ["init", "--quiet", "--initial-branch=main", join(folder, repo)], { env })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, repo, name)), { recursive: true })
    writeFileSync(join(folder, repo, name), text)
  }
  git(repo, "add", "--all")
  git(repo, "commit", "--quiet", "--allow-empty", "-m", "work")
  return git(repo, "rev-parse", "HEAD")
}

/** The tree that a build of the commit gets. */
const built = async (repo: string, id: string): Promise<string> => {
  const source = gitSource({ dir: join(folder, "mirrors") })
  const tar = await buffer(await source.archive({ url: join(folder, repo), branch: "main" }, id, signal))
  const out = mkdtempSync(join(folder, "out-"))
  execFileSync("tar", ["-x", "-C", out], { input: tar })
  return out
}
const read = (...path: string[]): string => readFileSync(join(...path), "utf8")

describe("a repository with submodules", () => {
  it("is built with all nested submodules at their recorded commits", async () => {
    commit("deep", { deepest: "deep" })
    commit("lib", { code: "old" })
    git("lib", "submodule", "--quiet", "add", "../deep", "inner")
    commit("lib", {})
    commit("app", { own: "1" })
    git("app", "submodule", "--quiet", "add", "../lib", "vendor/lib")
    git("app", "submodule", "--quiet", "add", join(folder, "deep"), "other")
    const id = commit("app", {})
    commit("lib", { code: "new" })
    const tree = await built("app", id)
    expect(read(tree, "own") + read(tree, "vendor/lib/code")).toBe("1old")
    expect(read(tree, "vendor/lib/inner/deepest") + read(tree, "other/deepest")).toBe("deepdeep")
    const left = (): string[] => readdirSync(join(folder, "mirrors")).filter((name) => !name.endsWith(".git"))
    await expect.poll(left).toEqual([])
  })

  it("is built from its checkout if only that has a relative submodule", async () => {
    commit("forge/deep", { deepest: "deep" })
    commit("forge/lib", { code: "1" })
    git("forge/lib", "submodule", "--quiet", "add", "../deep", "inner")
    commit("forge/lib", {})
    commit("forge/app", { own: "1" })
    git("forge/app", "submodule", "--quiet", "add", "../lib", "vendor/lib")
    const id = commit("forge/app", {})
    git("forge", "clone", "--quiet", "--recurse-submodules", join(folder, "forge/app"), join(folder, "mine"))
    const tree = await built("mine", id)
    expect(read(tree, "vendor/lib/code") + read(tree, "vendor/lib/inner/deepest")).toBe("1deep")
  })

  it("is rejected, with the path and the fix, when one has no address or cannot be read", async () => {
    const lib = commit("lib", { code: "1" })
    commit("app", { own: "1" })
    git("app", "update-index", "--add", "--cacheinfo", `160000,${lib},vendor/lib`)
    git("app", "commit", "--quiet", "-m", "a folder that was a repository")
    const bare = git("app", "rev-parse", "HEAD")
    await expect(built("app", bare)).rejects.toThrow(/vendor\/lib is a submodule, but .gitmodules has no URL/)
    writeFileSync(join(folder, "app/.gitmodules"), '[submodule "x"]\n\tpath = vendor/lib\n\turl = ../gone\n')
    git("app", "add", ".gitmodules")
    git("app", "commit", "--quiet", "-m", "gone")
    await expect(built("app", git("app", "rev-parse", "HEAD"))).rejects.toThrow(
      /the submodule vendor\/lib: .*gone cannot be read/,
    )
  })

  it("resolves their URLs as git does and rejects disallowed ones", () => {
    const at = (parent: string, url: string): string => submoduleAddress(readAddress(parent), url).url
    expect(at("https://forge.example/org/app.git", "../lib.git")).toBe("https://forge.example/org/lib.git")
    expect(at("https://forge.example/org/app/", "../../other/lib/")).toBe("https://forge.example/other/lib")
    expect(at("git@forge.example:org/app", "../lib")).toBe("git@forge.example:org/lib")
    expect(at("git@forge.example:app", "../lib")).toBe("git@forge.example:lib")
    expect(at("git@forge.example:app", "./lib")).toBe("git@forge.example:app/lib")
    expect(at("/srv/app", "../lib")).toBe("/srv/lib")
    expect(() => at("https://forge.example/app", "/srv/private")).toThrow(/a local path/)
    for (const url of ["ext::sh -c id", "--upload-pack=id", "http://forge.example/x", "file:///srv/x", "lib"])
      expect(() => at("https://forge.example/app", url)).toThrow(/is invalid|points outside/)
    expect(() => at("https://forge.example/app", "../../../../x")).toThrow(/is invalid|points outside/)
  })
})

const hasLfs = ((): boolean => {
  try {
    execFileSync("git", ["lfs", "version"], { stdio: "ignore" })
    return true
  } catch {
    return false
  }
})()

if (!hasLfs)
  console.error(
    "SKIPPED: git-lfs is not installed, so no file was fetched with it. Install Debian's package git-lfs.",
  )

const pointer = (oid: string, size: number): string =>
  `version https://git-lfs.github.com/spec/v1\noid sha256:${oid}\nsize ${size}\n`

describe("a repository with Git LFS", () => {
  const attributes = { ".gitattributes": "*.png filter=lfs diff=lfs merge=lfs -text\n" }

  it.runIf(hasLfs)(
    "is built with the files themselves, and a pointer that nothing covers stays",
    async () => {
      commit("app", attributes)
      git("app", "lfs", "install", "--local")
      const text = pointer("a".repeat(64), 3)
      const tree = await built("app", commit("app", { "img/ä.png": "pixels", plain: text }))
      expect(read(tree, "img/ä.png")).toBe("pixels")
      expect(read(tree, "plain")).toBe(text)
    },
  )

  it.runIf(hasLfs)("keeps pointers for files that .lfsconfig excludes", async () => {
    commit("app", { ...attributes, ".lfsconfig": "[lfs]\n\tfetchexclude = big\n" })
    git("app", "lfs", "install", "--local")
    const tree = await built("app", commit("app", { "big/a.png": "much", "b.png": "little" }))
    expect(read(tree, "b.png")).toBe("little")
    expect(read(tree, "big/a.png")).toContain("oid sha256:")
  })

  it("is rejected before the build, with the file and the fix, when one cannot be had", async () => {
    const id = commit("app", { ...attributes, "logo.png": pointer("b".repeat(64), 3) })
    await expect(built("app", id)).rejects.toThrow(
      hasLfs ? /logo.png is kept in Git LFS and cannot be fetched: .*Push it/ : /git-lfs is not installed/,
    )
    const path = process.env.PATH
    const bin = join(folder, "bin")
    mkdirSync(bin)
    execFileSync("sh", ["-c", `ln -s "$(command -v git)" "${bin}/git"`])
    process.env.PATH = bin
    try {
      await expect(built("app", id)).rejects.toThrow(
        /logo.png is kept in Git LFS, and git-lfs is not installed/,
      )
    } finally {
      process.env.PATH = path
    }
  })
})
