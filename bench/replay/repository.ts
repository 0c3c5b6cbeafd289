import { hash } from "node:crypto"
import { Readable } from "node:stream"
import type { CommitSource, SeenCommit } from "../../src/ports/source.ts"
import type { Files } from "./virtual/modules.ts"

/** A repository in memory, with one branch. */
export class Repository implements CommitSource {
  readonly #commits: (SeenCommit & { readonly files: Files })[] = []

  commit(subject: string, changed: Files): void {
    const files = { ...this.#commits.at(-1)?.files, ...changed }
    this.#commits.push({
      commit: hash("sha1", String(this.#commits.length)),
      subject,
      author: "Ana",
      email: "ana@example.com",
      committedAt: Date.now(),
      changed: Object.keys(changed),
      config: files["immunity.yaml"],
      files,
    })
  }

  filesOf(id: string): Files {
    return this.#commits.find(({ commit }) => commit === id)?.files ?? {}
  }

  async defaultBranch(): Promise<string> {
    return "main"
  }

  async head(): Promise<string> {
    return this.#commits.at(-1)?.commit ?? ""
  }

  async commits(_source: unknown, since: string | undefined): Promise<readonly SeenCommit[]> {
    const known = this.#commits.findIndex(({ commit }) => commit === since)
    return this.#commits.slice(known < 0 ? -1 : known + 1).map(({ files: _, ...commit }) => commit)
  }

  async missing(): Promise<readonly string[]> {
    return []
  }

  async archive(): Promise<Readable> {
    return Readable.from([])
  }
}
