import { createHash } from "node:crypto"
import { existsSync } from "node:fs"
import { mkdir, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import type { CommitId } from "../../core/model/ids.ts"
import type { Source } from "../../core/state/application.ts"
import { errorText } from "../../lib/error-text.ts"
import { BranchMissing } from "../../ports/source.ts"
import { accessAdvice } from "./access-advice.ts"
import { type Address, readAddress, readBranch, readCommitId, shown, type TokenOf } from "./git-address.ts"
import { type GitLimits, megabyte } from "./git-limits.ts"
import { hasCommit, type Mirror, type MirrorResult } from "./git-mirror.ts"
import { type GitResult, type GitRun, plain } from "./git-process.ts"
import { GitStarter } from "./git-starter.ts"

/** Bare copies of repositories, one for each address. They are caches: a damaged one is fetched again. */
export class Mirrors {
  readonly #dir: string
  readonly #limits: GitLimits
  readonly #tokenOf: TokenOf | undefined
  /** Fetches in flight by mirror; further ones wait for them. */
  readonly #fetching = new Map<string, Promise<unknown>>()
  readonly #starter = new GitStarter()

  constructor(dir: string, limits: GitLimits, tokenOf?: TokenOf) {
    this.#tokenOf = tokenOf
    this.#dir = dir
    this.#limits = limits
  }

  async defaultBranch(url: string, signal: AbortSignal): Promise<string> {
    const address = readAddress(url)
    const args = ["ls-remote", "--quiet", "--symref", "--", address.url, "HEAD", "refs/heads/main"]
    const { queryMs } = this.#limits
    const { out } = await this.#remote(address, {
      args,
      address,
      timeoutMs: queryMs,
      limit: megabyte,
      signal,
    })
    const text = out.toString("utf8")
    if (text.includes("\trefs/heads/main")) return "main"
    return /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(text)?.[1] ?? "main"
  }

  /** The newest commit of the branch, from the repository itself. */
  async head(source: Source, signal: AbortSignal): Promise<CommitId> {
    const { address, branch } = read(source)
    if (isTags(source)) return this.#newestTag(address, branch, signal)
    const ref = `refs/heads/${branch}`
    const refs = await this.#remoteRefs(address, ref, signal)
    const id = refs.get(ref)
    if (id !== undefined) return readCommitId(id)
    const heads = [...(await this.#remoteRefs(address, "refs/heads/*", signal)).keys()]
    const names = heads.map((name) => name.slice("refs/heads/".length))
    const [first] = names
    if (first === undefined)
      throw new Error(`${shown(address.url)} has no commits yet: push one to the branch ${branch}.`)
    const usual = await this.defaultBranch(source.url, signal)
    const others = names.slice(0, 5).map(plain).join(", ")
    throw new BranchMissing(
      `${shown(address.url)} has no branch ${branch}. It has ${others}${names.length > 5 ? " and more" : ""}.`,
      plain(names.includes(usual) ? usual : first),
    )
  }

  /** The commit of the tag with the highest version; a pre-release is lower than its release. */
  async #newestTag(address: Address, pattern: string, signal: AbortSignal): Promise<CommitId> {
    const refs = await this.#remoteRefs(address, pattern, signal, "--tags")
    // An annotated tag lists its commit under its name with ^{}.
    const names = [...refs.keys()].filter((name) => !name.endsWith("^{}"))
    const newest = names.toSorted(byVersion).at(-1)
    const id = newest && (refs.get(`${newest}^{}`) ?? refs.get(newest))
    if (id !== undefined) return readCommitId(id)
    throw new Error(
      `${shown(address.url)} has no tag ${plain(pattern.slice(tags.length))} yet: push one, or change the tag pattern.`,
    )
  }

  /** The source's mirror, after fetching this commit if needed. */
  async find(source: Source, commit: CommitId, signal: AbortSignal): Promise<Mirror> {
    const { address, branch } = read(source)
    // Hashed, since git could not store a new branch `a` beside a removed one's ref `a/b`.
    const kept = `refs/kept/${createHash("sha256").update(branch).digest("hex")}`
    const refs = isTags(source) ? `+refs/tags/*:${keptTags}*` : `+refs/heads/${branch}:${kept}`
    const mirror = await this.#having(address, commit, [[refs]], signal)
    if (mirror) return mirror
    throw new Error(
      `commit ${commit} is not on branch ${branch} of ${shown(address.url)}: it was removed by a force push, or was never pushed.`,
    )
  }

  /** The repository's mirror with this commit, from any branch or tag. */
  async findAnywhere(address: Address, commit: CommitId, signal: AbortSignal): Promise<Mirror> {
    const ways = [
      [`+${commit}:refs/kept/${commit}`],
      ["+refs/heads/*:refs/kept/heads/*", `+refs/tags/*:${keptTags}*`],
    ]
    const mirror = await this.#having(address, commit, ways, signal)
    if (mirror) return mirror
    throw new Error(`commit ${commit} is on no branch or tag of ${shown(address.url)}: push it there.`)
  }

  /** Undefined when no fetch brings the commit. */
  async #having(
    address: Address,
    commit: CommitId,
    ways: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<Mirror | undefined> {
    const dir = join(this.#dir, `${createHash("sha256").update(address.url).digest("hex").slice(0, 32)}.git`)
    const mirror: Mirror = { dir, limits: this.#limits, run: (run) => this.#run(run) }
    if (await hasCommit(mirror, commit, signal)) return mirror
    for (const [i, refs] of ways.entries()) {
      const before = this.#fetching.get(dir) ?? Promise.resolve()
      const fetch = before.catch(() => {}).then(() => this.#fetch(dir, { address, refs, commit }, signal))
      this.#fetching.set(dir, fetch)
      try {
        await fetch
      } catch (error) {
        if (i === ways.length - 1 || signal.aborted) throw error
      } finally {
        if (this.#fetching.get(dir) === fetch) this.#fetching.delete(dir)
      }
      if (await hasCommit(mirror, commit, signal)) return mirror
    }
    return undefined
  }

  async #fetch(mirror: string, wanted: Wanted, signal: AbortSignal): Promise<void> {
    const existed = existsSync(mirror)
    try {
      await this.#fetchOnce(mirror, wanted, signal)
    } catch (error) {
      // An interrupted fetch may leave lock files or an incomplete repository, so the cache is created again.
      const broken =
        error instanceof Error && /\.lock'|not a git repository|corrupt|bad object/i.test(error.message)
      if (!existed || !broken || signal.aborted) throw error
      await rm(mirror, { recursive: true, force: true })
      await this.#fetchOnce(mirror, wanted, signal)
    }
  }

  async #fetchOnce(mirror: string, { address, refs, commit }: Wanted, signal: AbortSignal): Promise<void> {
    const { queryMs, fetchMs } = this.#limits
    if (!existsSync(mirror)) {
      await mkdir(this.#dir, { recursive: true, mode: 0o700 })
      // Without a template, the mirror has no hooks.
      const format = commit.length === 64 ? "sha256" : "sha1"
      const init = ["init", "--quiet", "--bare", "--template=", `--object-format=${format}`, "--", mirror]
      const made = await this.#starter.run({ args: init, timeoutMs: queryMs, limit: megabyte, signal })
      if (made.code !== 0)
        throw new Error(
          `git could not create the mirror ${mirror}: ${made.said}; check the server's free disk space and permissions`,
        )
    }
    await wholeTrees(mirror)
    const options = ["--quiet", "--no-tags", "--no-recurse-submodules", "--no-write-fetch-head", "--force"]
    const args = ["fetch", ...options, "--", address.url, ...refs]
    await this.#remote(address, { args, dir: mirror, address, timeoutMs: fetchMs, limit: megabyte, signal })
  }

  async #remoteRefs(
    address: Address,
    pattern: string,
    signal: AbortSignal,
    kind: "--heads" | "--tags" = "--heads",
  ): Promise<ReadonlyMap<string, string>> {
    const args = ["ls-remote", "--quiet", kind, "--", address.url, pattern]
    const { queryMs } = this.#limits
    const result = await this.#remote(address, {
      args,
      address,
      timeoutMs: queryMs,
      limit: 4 * megabyte,
      signal,
    })
    const lines = result.out.toString("utf8").split("\n")
    return new Map(
      lines.flatMap((line) =>
        line.includes("\t") ? [[line.slice(line.indexOf("\t") + 1), line.slice(0, line.indexOf("\t"))]] : [],
      ),
    )
  }

  async #run(run: GitRun): Promise<MirrorResult> {
    const { address } = run
    if (!address) return this.#starter.run(run)
    const stored = address.url.startsWith("https:") ? this.#tokenOf?.(address.url) : undefined
    const result = await this.#starter.run({ ...run, address: { ...address, token: stored?.token } })
    return { ...result, advice: accessAdvice(address, result.said, stored?.token ? stored.name : undefined) }
  }

  /** Queries the remote repository. Throws on failure. */
  async #remote(address: Address, run: GitRun): Promise<GitResult> {
    const result = await this.#run(run).catch((error: unknown) => {
      throw new Error(`${shown(address.url)} cannot be read: ${errorText(error)}.`)
    })
    if (result.code === 0) return result
    const because = result.said.replaceAll(address.url, shown(address.url)).replace(/^(fatal|error): /, "")
    // Git would advise to change the account's settings, which are not read here.
    const remedy = because.includes("dubious ownership")
      ? "Make the user that runs this server the folder's owner, or use an SSH URL"
      : (result.advice ?? "Check the URL and that this server has read access")
    throw new Error(`${shown(address.url)} cannot be read: ${because}. ${remedy}.`)
  }
}

type Wanted = {
  readonly address: Address
  readonly refs: readonly string[]
  readonly commit: CommitId
}

/**
 * Disables attributes that omit or change files in archives, so that a build gets the same tree as a
 * checkout.
 */
async function wholeTrees(mirror: string): Promise<void> {
  await mkdir(join(mirror, "info"), { recursive: true })
  await writeFile(join(mirror, "info", "attributes"), "* -export-ignore -export-subst\n")
}

const tags = "refs/tags/"
/** The prefix of a repository's tags in its mirror. */
export const keptTags = "refs/kept/tags/"

/** Whether the source follows tags instead of a branch. */
export const isTags = ({ branch }: Source): boolean => branch.startsWith(tags)

/**
 * The order of `git tag --sort=version:refname` with the suffix "-": numbers by value, `v1-rc1` before `v1`.
 */
function byVersion(a: string, b: string): number {
  const [[ofA = "", afterA], [ofB = "", afterB]] = [a, b].map((name) => name.split(/-(.*)/s)) as [
    string[],
    string[],
  ]
  const order = ofA.localeCompare(ofB, "en", { numeric: true })
  if (order !== 0) return order
  if (afterA === undefined || afterB === undefined)
    return Number(afterA === undefined) - Number(afterB === undefined)
  return afterA.localeCompare(afterB, "en", { numeric: true })
}

const read = (source: Source): { readonly address: Address; readonly branch: string } => ({
  address: readAddress(source.url),
  branch: isTags(source) ? readTags(source.branch) : readBranch(source.branch),
})

/** Besides the characters of a tag's name, only stars are allowed. */
function readTags(text: string): string {
  readBranch(text.replaceAll("*", "x"))
  return text
}
