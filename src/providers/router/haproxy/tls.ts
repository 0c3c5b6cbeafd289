import { readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { createSecureContext } from "node:tls"
import { replaceFileSync } from "../../../lib/atomic-file.ts"
import type { TlsPair } from "./settings.ts"

/** The path of the certificate and key in one file, as HAProxy requires. */
export const tlsFile = (dir: string): string => join(dir, "tls.pem")

/**
 * The certificate for users' addresses, from the files that `settings.json` names. They are read again when
 * they change; a certificate that does not match its key is ignored.
 */
export class Tls {
  readonly #dir: string
  readonly #files: TlsPair | undefined
  #seen: string | undefined

  private constructor(dir: string, files: TlsPair | undefined) {
    this.#dir = dir
    this.#files = files
  }

  /** Throws when the first certificate cannot be read. */
  static open(dir: string, files: TlsPair | undefined): Tls {
    const tls = new Tls(dir, files)
    if (files) {
      tls.#seen = versionOf(files)
      replaceFileSync(tlsFile(dir), readPair(files))
    }
    return tls
  }

  get isOn(): boolean {
    return this.#files !== undefined
  }

  /** A new certificate since the last call, once it is valid and written to disk; undefined otherwise. */
  renewed(): string | undefined {
    const files = this.#files
    const current = files && versionOf(files)
    if (!files || current === undefined || current === this.#seen) return undefined
    try {
      const pair = readPair(files)
      replaceFileSync(tlsFile(this.#dir), pair)
      this.#seen = current
      return pair
    } catch {
      // During a renewal, one of the two files is replaced first.
      return undefined
    }
  }
}

/**
 * Without empty lines, since one ends a command on HAProxy's socket. Throws when certificate and key do not
 * match.
 */
function readPair(files: TlsPair): string {
  const [cert, key] = [readFileSync(files.cert, "utf8"), readFileSync(files.key, "utf8")]
  createSecureContext({ cert, key })
  return `${cert}\n${key}\n`.replaceAll(/\r/g, "").replaceAll(/\n{2,}/g, "\n")
}

/** Identifies the current versions of both files; undefined while one is missing. */
function versionOf(files: TlsPair): string | undefined {
  try {
    return [files.cert, files.key]
      .map((file) => statSync(file))
      .map(({ ino, mtimeMs, size }) => `${ino}.${mtimeMs}.${size}`)
      .join(" ")
  } catch {
    return undefined
  }
}
