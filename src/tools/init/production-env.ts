import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { parseEnv } from "node:util"
import { decodeText } from "../../core/model/decode-text.ts"
import { git } from "./project.ts"
import type { Line } from "./variables/checklist.ts"

export const productionFile = "production.env"

/** The values of the working folder's file, if it has one. */
export const productionValues = (): Readonly<Record<string, string>> =>
  existsSync(productionFile)
    ? (parseEnv(decodeText(readFileSync(productionFile))) as Record<string, string>)
    : {}

/** Creates the file where git cannot commit it, and returns what the user must know. An existing one is never changed. */
export function provideConfiguration(lines: readonly Line[], mayWrite: boolean): readonly string[] {
  const present = productionValues()
  const missing = lines.filter(({ name }) => !(name in present))
  const shown = ({ name, text, isSecret }: Line): string =>
    `  ${isSecret ? `${name}=   # random, such as from: ${name === "APP_KEY" ? "echo base64:$(openssl rand -base64 32)" : "openssl rand -hex 32"}` : text}`
  if (missing.length === 0) return []
  if (!mayWrite || existsSync(productionFile) || !excludeFromGit())
    return [
      `Write these variables to ${productionFile}, and keep that file out of git:`,
      ...missing.map(shown),
    ]
  writeFileSync(productionFile, lines.map(({ text, isOpen }) => `${isOpen ? "# " : ""}${text}\n`).join(""), {
    mode: 0o600,
    flag: "wx",
  })
  const [open, filled] = [lines.filter(({ isOpen }) => isOpen), lines.filter(({ isOpen }) => !isOpen)]
  return [
    `Created ${productionFile}, which git ignores in this clone${filled.length > 0 ? ":" : "."}`,
    ...filled.map(({ name, text, isSecret }) => `  ${isSecret ? `${name}   # generated` : text}`),
    ...(open.length > 0
      ? ["Complete these lines in it, and remove the # before them:", ...open.map(shown)]
      : []),
  ]
}

function excludeFromGit(): boolean {
  const isIgnored = (): boolean => git("check-ignore", productionFile) !== undefined
  const exclude = git("rev-parse", "--git-path", "info/exclude")
  if (exclude !== undefined && !isIgnored()) {
    mkdirSync(dirname(exclude), { recursive: true })
    appendFileSync(exclude, `\n${productionFile}\n`)
  }
  return isIgnored()
}
