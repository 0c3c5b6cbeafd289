import { execFileSync } from "node:child_process"
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"
import { dirname, join } from "node:path"
import { buffer } from "node:stream/consumers"
import { beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { gitSource } from "./git.ts"
import type { GitLimits } from "./git-limits.ts"

let folder: string
let repo: string
beforeEach(() => {
  folder = testFolder()
  repo = join(folder, "papi")
  git("init", "--quiet", "--initial-branch=main", repo)
})

const env = {
  PATH: process.env.PATH,
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_CONFIG_GLOBAL: "/dev/null",
  GIT_AUTHOR_NAME: "Eva Müller",
  GIT_AUTHOR_EMAIL: "eva@example.com",
  GIT_COMMITTER_NAME: "Eva Müller",
  GIT_COMMITTER_EMAIL: "eva@example.com",
  GIT_COMMITTER_DATE: "2026-01-02T03:04:05Z",
  GIT_AUTHOR_DATE: "2026-01-02T03:04:05Z",
}
const git = (...args: string[]): string =>
  execFileSync("git", existsSync(repo) ? ["-C", repo, ...args] : args, { env, encoding: "utf8" }).trim()

/** Commits these files; returns the commit's id. */
const commit = (subject: string, files: Record<string, string>): string => {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(repo, name)), { recursive: true })
    writeFileSync(join(repo, name), text)
  }
  git("add", "--all")
  git("commit", "--quiet", "--allow-empty", "--cleanup=verbatim", "-m", subject)
  return git("rev-parse", "HEAD")
}

const signal = new AbortController().signal
const source = (limits: Partial<GitLimits> = {}) => gitSource({ dir: join(folder, "mirrors"), limits })
const papi = (branch = "main") => ({ url: repo, branch })

describe("odd repositories", () => {
  const treeOf = async (branch: string, id: string): Promise<string> => {
    const tar = join(folder, "tree.tar")
    writeFileSync(tar, await buffer(await source().archive(papi(branch), id, signal)))
    return execFileSync("tar", ["-xOf", tar], { encoding: "utf8" })
  }

  it("a subject and a name as long as a file are cut", async () => {
    const message = join(folder, "message")
    writeFileSync(message, "ö".repeat(5_000_000))
    git("commit", "--quiet", "--allow-empty", "-F", message, "--author", `${"a".repeat(100_000)} <a@b>`)
    const id = git("rev-parse", "HEAD")
    const [seen] = await source().commits(papi(), undefined, id, 1, signal)
    expect([seen?.subject, seen?.author]).toEqual(["ö".repeat(500), "a".repeat(200)])
  })

  it("is no reason to build another tree than a checkout has", async () => {
    const files = { ".gitattributes": "test export-ignore\nv export-subst\n", test: "kept", v: "$Format:%H$" }
    expect(await treeOf("main", commit("attributes", files))).toContain("kept$Format:%H$")
  })

  it("is a branch called like the folder of one that is gone", async () => {
    const first = commit("first", { a: "1" })
    git("branch", "release")
    await source().commits(papi("release"), undefined, first, 1, signal)
    git("branch", "-m", "release", "release/2")
    const second = commit("second", { a: "2" })
    git("branch", "-f", "release/2", second)
    expect(await source().commits(papi("release/2"), first, second, 9, signal)).toHaveLength(1)
  })

  it("is an author without a blank before the address, or without any address", async () => {
    const first = commit("first", { a: "1" })
    const raw = execFileSync("git", ["-C", repo, "cat-file", "commit", first], { env, encoding: "utf8" })
    const broken = raw.replace("author Eva Müller <eva@example.com>", "author Eva Müller<>")
    const id = execFileSync(
      "git",
      ["-C", repo, "hash-object", "-t", "commit", "-w", "--literally", "--stdin"],
      {
        env,
        encoding: "utf8",
        input: broken,
      },
    ).trim()
    git("update-ref", "refs/heads/main", id)
    expect(await source().commits(papi(), undefined, id, 1, signal)).toHaveLength(1)
  })
})

describe("a git repository as a source of commits", () => {
  it("returns the head, and each commit with its paths and configuration", async () => {
    const first = commit("first", { "immunity.yaml": "app: papi\n", "a/b.js": "1" })
    const git1 = source()
    expect(await git1.head(papi(), signal)).toBe(first)
    expect(await git1.commits(papi(), undefined, first, 20, signal)).toEqual([
      {
        commit: first,
        subject: "first",
        author: "Eva Müller",
        email: "eva@example.com",
        committedAt: Date.UTC(2026, 0, 2, 3, 4, 5),
        changed: ["a/b.js", "immunity.yaml"],
        config: "app: papi\n",
      },
    ])
    const second = commit("second", { "a/b.js": "2" })
    git("mv", "a/b.js", "a/c.js")
    const third = commit("third", { "immunity.yaml": "app: papi\nx: 1\n" })
    expect(await git1.head(papi(), signal)).toBe(third)
    const seen = await git1.commits(papi(), first, third, 20, signal)
    expect(seen.map((c) => [c.commit, c.changed, c.config])).toEqual([
      [second, ["a/b.js"], "app: papi\n"],
      [third, ["a/b.js", "a/c.js", "immunity.yaml"], "app: papi\nx: 1\n"],
    ])
    const cut = await git1.commits(papi(), first, third, 1, signal)
    expect(cut.map((c) => [c.commit, c.changed])).toEqual([[third, ["a/b.js", "a/c.js", "immunity.yaml"]]])
    expect(await git1.commits(papi(), third, third, 20, signal)).toEqual([])
    expect((await git1.commits(papi(), "a".repeat(40), third, 20, signal)).map((c) => c.commit)).toEqual([
      third,
    ])
  })

  it("attributes merged changes to the merge commit and omits the merged commits", async () => {
    const first = commit("first", { a: "1" })
    git("checkout", "--quiet", "-b", "work")
    commit("on the side", { "migrations/1.sql": "drop" })
    git("checkout", "--quiet", "main")
    const second = commit("second", { a: "2" })
    git("merge", "--quiet", "--no-ff", "-m", "merged", "work")
    const head = git("rev-parse", "HEAD")
    const seen = await source().commits(papi(), first, head, 20, signal)
    expect(seen.map((c) => [c.commit, c.changed])).toEqual([
      [second, ["a"]],
      [head, ["migrations/1.sql"]],
    ])
  })

  it("attributes omitted commits' changes to the oldest reported commit", async () => {
    const first = commit("first", { a: "1" })
    commit("takes a column away", { "migrations/2.contract.sql": "drop" })
    const third = commit("third", { a: "2" })
    const head = commit("fourth", { a: "3" })
    const seen = await source().commits(papi(), first, head, 2, signal)
    expect(seen.map((c) => [c.commit, c.changed])).toEqual([
      [third, ["a", "migrations/2.contract.sql"]],
      [head, ["a"]],
    ])
  })

  it("archives the tree at the requested commit", async () => {
    const first = commit("first", { "a.txt": "one" })
    commit("second", { "a.txt": "two", "b.txt": "two" })
    const tar = await buffer(await source().archive(papi(), first, signal))
    const out = join(folder, "out")
    mkdirSync(out)
    execFileSync("tar", ["-x", "-C", out], { input: tar })
    expect(readdirSync(out)).toEqual(["a.txt"])
    expect(execFileSync("cat", [join(out, "a.txt")], { encoding: "utf8" })).toBe("one")
    expect(await buffer(await source().archive(papi(), first, signal))).toEqual(tar)
  })

  it("knows that a new mirror lacks a commit, and which branch replaces a missing one", async () => {
    const first = commit("first", { a: "1" })
    const unknown = "1".repeat(40)
    expect(await source().missing(papi(), [first, unknown], first, signal)).toEqual([unknown])
    await expect(source().head({ ...papi(), branch: "master" }, signal)).rejects.toMatchObject({
      successor: "main",
    })
  })

  it("does not take the files of a moved folder for changes", async () => {
    const before = commit("first", { "db/1.sql": "old", "server.js": "1" })
    git("rm", "--quiet", "-r", ".")
    const moved = commit("moved", { "web/db/1.sql": "old", "web/server.js": "2" })
    const [seen] = await source().commits({ ...papi(), folder: "web" }, before, moved, 20, signal, "")
    expect(seen?.changed).toEqual(["server.js"])
  })

  it("reads a request to skip the deployment from the body of a message", async () => {
    const head = commit("docs\n\n[skip deploy]", { a: "1" })
    expect(await source().commits(papi(), undefined, head, 1, signal)).toMatchObject([
      { subject: "docs", skips: true },
    ])
  })

  it("follows a force push and retains earlier commits", async () => {
    const first = commit("first", { a: "1" })
    const lost = commit("lost", { a: "2" })
    const git1 = source()
    await git1.commits(papi(), undefined, lost, 20, signal)
    git("reset", "--quiet", "--hard", first)
    const rewritten = commit("rewritten", { a: "3" })
    expect(await git1.missing(papi(), [first, lost], rewritten, signal)).toEqual([lost])
    expect(await git1.head(papi(), signal)).toBe(rewritten)
    expect((await git1.commits(papi(), lost, rewritten, 20, signal)).map((c) => c.commit)).toEqual([
      rewritten,
    ])
    expect((await buffer(await git1.archive(papi(), lost, signal))).length).toBeGreaterThan(0)
    // Another mirror that never saw the commit cannot have it.
    const git2 = gitSource({ dir: join(folder, "other") })
    git("reflog", "expire", "--expire=now", "--all")
    await expect(git2.commits(papi(), undefined, lost, 20, signal)).rejects.toThrow(/is not on branch main/)
  })

  it("limits commits to one folder of a monorepo", async () => {
    const api = { ...papi(), folder: "services/api" }
    const first = commit("first", {
      "services/api/immunity.yaml": "app: api\n",
      "services/api/a": "1",
      b: "1",
    })
    commit("elsewhere", { "services/web/a": "1" })
    const head = commit("also elsewhere", { b: "2" })
    const git1 = source()
    expect(await git1.commits(api, undefined, head, 20, signal)).toMatchObject([
      { commit: first, changed: ["a", "immunity.yaml"], config: "app: api\n" },
    ])
    const next = commit("here", { "services/api/a": "2", b: "3" })
    expect(await git1.commits(api, first, next, 20, signal)).toMatchObject([{ commit: next, changed: ["a"] }])
    writeFileSync(join(folder, "api.tar"), await buffer(await git1.archive(api, next, signal)))
    const names = execFileSync("tar", ["-tf", join(folder, "api.tar")], { encoding: "utf8" })
      .trim()
      .split("\n")
    expect(names.filter((name) => !name.endsWith("/")).sort()).toEqual(["a", "immunity.yaml"])
    await expect(git1.archive({ ...papi(), folder: "services/none" }, next, signal)).rejects.toThrow(
      /there is no folder services\/none/,
    )
  })

  it("detects the default branch", async () => {
    commit("first", { a: "1" })
    git("branch", "-m", "main", "master")
    expect(await source().defaultBranch(repo, signal)).toBe("master")
    git("branch", "main")
    expect(await source().defaultBranch(repo, signal)).toBe("main")
  })

  it("releases tags, the highest version first, and a pre-release before its release", async () => {
    const versions = { url: repo, branch: "refs/tags/v*" }
    const git1 = source()
    commit("none yet", { a: "1" })
    await expect(git1.head(versions, signal)).rejects.toThrow(/has no tag v\* yet: push one/)
    const nine = commit("nine", { a: "9" })
    git("tag", "v1.9.0")
    const ten = commit("ten", { a: "10" })
    git("tag", "-a", "-m", "the tenth", "v1.10.0")
    commit("later", { a: "11" })
    git("tag", "v1.10.0-rc1", nine)
    expect(await git1.head(versions, signal)).toBe(ten)
    expect((await git1.commits(versions, nine, ten, 20, signal)).map((seen) => seen.commit)).toEqual([ten])
  })

  it("reports clear errors for unreadable repositories and commits", async () => {
    const git1 = source()
    await expect(git1.head(papi(), signal)).rejects.toThrow(/has no commits yet: push one to the branch main/)
    const head = commit("first", { a: "1" })
    await expect(git1.head(papi("prod"), signal)).rejects.toThrow(/has no branch prod\. It has main\./)
    await expect(git1.commits(papi("prod"), undefined, head, 20, signal)).rejects.toThrow(
      /cannot be read: .*prod/,
    )
    const missing = { url: join(folder, "missing"), branch: "main" }
    await expect(git1.head(missing, signal)).rejects.toThrow(/missing cannot be read: .*Check the URL/)
    await expect(git1.archive(papi(), "b".repeat(40), signal)).rejects.toThrow(/is not on branch main/)
    await expect(git1.archive(papi(), "HEAD", signal)).rejects.toThrow(/is not a commit id/)
    await expect(git1.commits(papi(), "--output=x", head, 1, signal)).rejects.toThrow(/is not a commit id/)
    await expect(git1.head(papi("--upload-pack=x"), signal)).rejects.toThrow(
      /is invalid|is not a valid Git branch name/,
    )
  })

  it("distinguishes branches with the same suffix", async () => {
    commit("first", { a: "1" })
    git("branch", "refs/heads/prod")
    await expect(source().head(papi("prod"), signal)).rejects.toThrow(/has no branch prod/)
  })

  it("treats a missing file, folder or symlink as no configuration, and passes on an oversized one", async () => {
    const none = commit("none", { a: "1" })
    symlinkSync("/etc/passwd", join(repo, "immunity.yaml"))
    const link = commit("link", {})
    rmSync(join(repo, "immunity.yaml"))
    const dir = commit("folder", { "immunity.yaml/x": "1" })
    rmSync(join(repo, "immunity.yaml"), { recursive: true })
    const huge = commit("huge", { "immunity.yaml": "x".repeat(300_000) })
    const git1 = source()
    for (const id of [none, link, dir])
      expect((await git1.commits(papi(), undefined, id, 1, signal))[0]?.config).toBeUndefined()
    expect((await git1.commits(papi(), undefined, huge, 1, signal))[0]?.config?.length).toBe(256 * 1024 + 1)
  })

  it("limits paths, and truncates and sanitizes untrusted text", async () => {
    const files = Object.fromEntries(Array.from({ length: 30 }, (_, i) => [`f${i}`, "x"]))
    const id = commit(`\u001b]52;c;aGk=\u0007red \u202e${"x".repeat(900)}`, files)
    const [seen] = await source({ paths: 10 }).commits(papi(), undefined, id, 1, signal)
    expect(seen?.changed).toHaveLength(10)
    expect(seen?.subject).toHaveLength(500)
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they must be gone
    expect(seen?.subject).not.toMatch(/[\u0000-\u001f\u202e]/)
  })

  it("rejects a tree that is larger than allowed, instead of half of it", async () => {
    const id = commit("large", { a: "x".repeat(200_000) })
    const tar = await source({ archiveBytes: 100_000 }).archive(papi(), id, signal)
    await expect(buffer(tar)).rejects.toThrow(/is larger than 100,000 bytes/)
  })

  it("recovers from a locked or incomplete mirror after a kill", async () => {
    const first = commit("first", { a: "1" })
    const git1 = source()
    await git1.commits(papi(), undefined, first, 1, signal)
    const [mirror = ""] = readdirSync(join(folder, "mirrors"))
    writeFileSync(join(folder, "mirrors", mirror, "refs", "heads", "main.lock"), "")
    const second = commit("second", { a: "2" })
    expect((await git1.commits(papi(), first, second, 5, signal)).map((c) => c.commit)).toEqual([second])
    rmSync(join(folder, "mirrors", mirror, "HEAD"))
    expect((await git1.commits(papi(), first, second, 5, signal)).map((c) => c.commit)).toEqual([second])
  })

  it("fetches once for concurrent callers", async () => {
    const first = commit("first", { a: "1" })
    const git1 = source()
    const all = await Promise.all(
      Array.from({ length: 5 }, () => git1.commits(papi(), undefined, first, 1, signal)),
    )
    expect(all.map((seen) => seen[0]?.commit)).toEqual(Array(5).fill(first))
  })
})

describe("a hostile repository", () => {
  it("runs nothing: neither its hooks nor its attributes nor its submodules", async () => {
    const proof = join(folder, "PWNED")
    const script = `#!/bin/sh\ntouch ${proof}\n`
    const id = commit("hostile", {
      ".gitattributes": "* filter=evil diff=evil\n",
      ".gitmodules": `[submodule "x"]\n\tpath = x\n\turl = ext::sh -c touch% ${proof}\n`,
      a: "1",
    })
    for (const hook of [
      "post-checkout",
      "pre-auto-gc",
      "reference-transaction",
      "post-update",
      "post-upload-pack",
    ]) {
      mkdirSync(join(repo, ".git", "hooks"), { recursive: true })
      writeFileSync(join(repo, ".git", "hooks", hook), script)
      chmodSync(join(repo, ".git", "hooks", hook), 0o755)
    }
    for (const [key, value] of [
      ["filter.evil.smudge", `touch ${proof}`],
      ["diff.evil.command", `touch ${proof}`],
      ["diff.evil.textconv", `touch ${proof}`],
      ["core.fsmonitor", `touch ${proof}`],
      ["uploadpack.packObjectsHook", `touch ${proof}`],
      ["core.sshCommand", `touch ${proof}`],
    ])
      git("config", key ?? "", value ?? "")
    rmSync(proof, { force: true })
    const git1 = source()
    await git1.head(papi(), signal)
    await git1.commits(papi(), undefined, id, 1, signal)
    await buffer(await git1.archive(papi(), id, signal))
    expect(existsSync(proof)).toBe(false)
  })

  it("is given no environment of ours", async () => {
    commit("first", { a: "1" })
    const proof = join(folder, "PWNED")
    process.env.GIT_SSH_COMMAND = `touch ${proof}`
    process.env.GIT_EXTERNAL_DIFF = `touch ${proof}`
    process.env.GIT_DIR = "/nowhere"
    try {
      expect(await source().head(papi(), signal)).toMatch(/^[0-9a-f]{40}$/)
      const ssh = { url: "ssh://git@127.0.0.1:1/x", branch: "main" }
      await expect(source().head(ssh, signal)).rejects.toThrow(/cannot be read/)
    } finally {
      delete process.env.GIT_SSH_COMMAND
      delete process.env.GIT_EXTERNAL_DIFF
      delete process.env.GIT_DIR
    }
    expect(existsSync(proof)).toBe(false)
  })

  it("that hangs times out, and its processes are killed", async () => {
    const silent = createServer(() => {})
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve))
    const address = silent.address()
    const port = typeof address === "object" && address ? address.port : 0
    const slow = { url: `https://127.0.0.1:${port}/x.git`, branch: "main" }
    try {
      await expect(source({ queryMs: 1_000 }).head(slow, signal)).rejects.toThrow(/timed out after 1s/)
      const abort = new AbortController()
      const pending = source().head(slow, abort.signal)
      abort.abort()
      await expect(pending).rejects.toThrow(/cancelled/)
      const left = (): string[] =>
        readdirSync("/proc").filter((pid) => {
          if (!/^\d+$/.test(pid)) return false
          try {
            return execFileSync("cat", [`/proc/${pid}/cmdline`], {
              encoding: "utf8",
              stdio: ["ignore", "pipe", "ignore"],
            }).includes(`127.0.0.1:${port}`)
          } catch {
            return false
          }
        })
      if (existsSync("/proc/self/cmdline")) await expect.poll(left, { timeout: 30_000 }).toEqual([])
    } finally {
      silent.close()
    }
  })
})

describe("an application with build.root", () => {
  const file = "build: { root: ../.. }"
  const web = () => ({ ...papi(), folder: "js/apps/web" })
  const workspace = () =>
    commit("first", {
      "js/package.json": '{ "workspaces": ["apps/*", "packages/*"] }',
      "js/apps/web/immunity.yaml": file,
      "js/apps/web/package.json": '{ "dependencies": { "db": "*" } }',
      "js/apps/api/package.json": '{ "name": "api" }',
      "js/packages/db/package.json": '{ "name": "db" }',
      outside: "1",
    })
  const changes = async (since: string | undefined, head: string, limits = {}) =>
    (await source(limits).commits(web(), since, head, 20, signal)).map(({ subject, changed }) => [
      subject,
      ...changed,
    ])

  it("gets the commits that change its folder, its packages or shared files", async () => {
    const first = workspace()
    commit("api", { "js/apps/api/a": "1" })
    commit("both", { "js/apps/api/a": "2", "js/packages/db/migrations/1.sql": "1" })
    commit("outside", { outside: "2" })
    const last = commit("lock", { "js/package-lock.json": "{}" })
    const head = commit("api again", { "js/apps/api/a": "3" })
    expect(await changes(first, head, { paths: 1 })).toEqual([
      ["both", "packages/db/migrations/1.sql"],
      ["lock", "package-lock.json"],
    ])
    expect(await changes(last, head)).toEqual([])
    expect(await changes(undefined, head)).toEqual([["lock", "package-lock.json"]])
  })

  it("keeps the paths of a commit whose file is broken relative to the root", async () => {
    const first = workspace()
    const head = commit("broken", { "js/apps/web/immunity.yaml": `${file}\n[`, "js/packages/db/1.sql": "" })
    expect(await changes(first, head)).toEqual([["broken", "apps/web/immunity.yaml", "packages/db/1.sql"]])
  })

  it("is built from the root that each commit names", async () => {
    const first = workspace()
    const second = commit("alone", { "js/apps/web/immunity.yaml": "" })
    const names = async (id: string) =>
      execFileSync("tar", ["-t"], { input: await buffer(await source().archive(web(), id, signal)) })
        .toString()
        .split("\n")
    expect(await names(first)).toEqual(expect.arrayContaining(["package.json", "apps/api/package.json"]))
    expect(await names(second)).toEqual(["immunity.yaml", "package.json", ""])
  })
})
