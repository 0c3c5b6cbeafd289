import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { decodeText } from "../core/model/decode-text.ts"
import { exit, Stop } from "../lib/exit.ts"
import { readStandardInput } from "../lib/standard-input.ts"

/** Secrets of this server that immunity.yaml names: one file each, in a folder for each sort of secret. */
export const isSecretName = (text: string): boolean => /^[a-z][a-z0-9-]{0,39}$/.test(text)

export const secretNames = (folder: string): readonly string[] =>
  existsSync(folder) ? readdirSync(folder).filter(isSecretName) : []

/** Undefined if there is no such secret. Throws with the fix when others can read it. */
export function readSecret(folder: string, name: string): string | undefined {
  const file = join(folder, name)
  if (!isSecretName(name) || !existsSync(file)) return undefined
  checkClosed(file)
  return readFileSync(file, "utf8").trim()
}

export function checkClosed(file: string): void {
  if (statSync(file).mode & 0o077)
    throw new Stop(exit.settings, `${file} is readable by other users; run: chmod 600 ${file}`)
}

export function writeSecret(folder: string, name: string, text: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const file = join(folder, name)
  rmSync(file, { force: true })
  writeFileSync(file, `${text}\n`, { mode: 0o600 })
}

/** Reads a secret that gets this name. */
export function secretFromInput(name: string, what: string, command: string): string {
  if (!isSecretName(name))
    throw new Stop(
      exit.usage,
      `invalid name "${name}"; use lowercase letters, digits and -, starting with a letter`,
    )
  return fromInput(what, command)
}

/** Reads the standard input: on the command line, the shell's history would keep a secret. */
export function fromInput(what: string, command: string): string {
  if (process.stdin.isTTY)
    throw new Stop(exit.usage, `${what} is read from standard input; run: ${command} < file`)
  return decodeText(readStandardInput()).trim()
}
