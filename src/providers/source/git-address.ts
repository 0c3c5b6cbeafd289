import { branchName } from "../../core/model/branch-name.ts"
import type { CommitId } from "../../core/model/ids.ts"

/** A validated address for git, with the only protocols that are allowed for it. */
export type Address = {
  readonly url: string
  readonly protocols: "file" | "https:ssh"
  /** Offered only to the host of `url`. */
  readonly token?: string | undefined
}

/** The stored access token for an HTTPS repository, and the name under which it is stored. */
export type TokenOf = (url: string) => { readonly name: string; readonly token: string } | undefined

const host = /^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,252})$/
const user = /^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$/

/**
 * Accepts `https://host/path`, `ssh://user@host/path`, `user@host:path` or an absolute local path. Throws on
 * anything else, for git would execute some of it.
 */
export function readAddress(text: string): Address {
  const refuse = (because: string): never => {
    throw new Error(
      `the repository URL ${JSON.stringify(shown(text))} is invalid: ${because}. ` +
        "Use https://host/path, ssh://user@host/path, user@host:path or an absolute path.",
    )
  }
  if (text.length === 0 || text.length > 1_000) return refuse("it is empty or longer than 1,000 characters")
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is refused here
  if (/[\u0000-\u0020\u007f\\]/.test(text))
    return refuse("it contains a space, a backslash or a control character")
  if (text.startsWith("-")) return refuse("it starts with a dash, which git reads as an option")
  if (text.includes("::")) return refuse("it names a remote helper, which git would run")
  if (text.startsWith("/")) return { url: text, protocols: "file" }

  const copied = /^(?:([^/@:]+)@)?([^/@:]+):(?!\/\/)(.+)$/.exec(text)
  if (copied) {
    const [, name, machine = "", path = ""] = copied
    if (!host.test(machine) || (name !== undefined && !user.test(name)) || path.startsWith("-"))
      return refuse("its user, host or path contains unsupported characters")
    return { url: text, protocols: "https:ssh" }
  }

  // Matched by a pattern and not by URL, which would rewrite it: git must get exactly the checked text.
  const [, protocol, name, password, machine, path] =
    /^(https|ssh):\/\/(?:([^/@:]*)(:[^/@]*)?@)?([^/@:]*)(?::\d{1,5})?(\/.*)$/.exec(text) ?? []
  if (protocol === undefined) return refuse("its protocol is not https or ssh, or it has no path")
  // The journal keeps the address for ever and shows it to all readers, so it must contain no password.
  if (password !== undefined || (protocol === "https" && name !== undefined))
    return refuse(
      "it contains credentials, which would be stored and shown; give the server an ssh key instead, or store a token with immunity webhook set",
    )
  if (!host.test(machine ?? "")) return refuse("its host is not a valid host name or IP address")
  if (name !== undefined && !user.test(name)) return refuse("its user name contains unsupported characters")
  if (/[?#]/.test(path ?? "")) return refuse("it has a query or a fragment")
  return { url: text, protocols: "https:ssh" }
}

const branch = new RegExp(branchName, "u")

/** Throws when git does not accept it as a branch. */
export function readBranch(text: string): string {
  if (!branch.test(text))
    throw new Error(
      `${JSON.stringify(text.slice(0, 100))} is not a valid Git branch name. Use a name such as main or release/2.`,
    )
  return text
}

/** Throws when it is not a full commit id in hex. */
export function readCommitId(text: string): CommitId {
  if (!/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/.test(text))
    throw new Error(
      `${JSON.stringify(text.slice(0, 100))} is not a commit id: 40 or 64 lower-case hex digits.`,
    )
  return text
}

/** The address for messages: shortened, without a password. */
export const shown = (url: string): string => url.replace(/\/\/[^/@]*@/, "//***@").slice(0, 200)
