import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { shellQuoted } from "../../core/model/shell.ts"
import { parseEnvFile } from "../../lib/env-file.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { git } from "./project.ts"

export const productionFile = "production.env"

export type Line = {
  readonly name: string
  /** Undefined while only the owner can supply it. `example` then shows its form. */
  readonly value: string | undefined
  readonly example?: string | undefined
  readonly comment: string
  /** Regions other than production get it too. */
  readonly isShared?: boolean | undefined
  /** It is not printed. */
  readonly isSecret?: boolean | undefined
  /** What it was, if that named localhost. */
  readonly former?: string | undefined
}

export function textOf({ name, value, example = "", comment, isShared }: Line): string {
  const written = value === undefined ? example : /[\s#"'`]/.test(value) ? shellQuoted(value) : value
  return `${name}=${written}${comment ? `   # ${isShared ? "all regions; " : ""}${comment}` : ""}`
}

/** The values of the working folder's file, as `config import` reads them. */
export function productionValues(): Readonly<Record<string, string>> {
  if (!existsSync(productionFile)) return {}
  const { values, errors } = parseEnvFile(readFileSync(productionFile))
  if (errors[0] !== undefined) throw new Stop(exit.usage, `${productionFile}, ${errors[0]}`)
  return Object.fromEntries(values)
}

/** Creates the file where git cannot commit it, and returns what the user must know. An existing one is never changed. */
export function provideConfiguration(lines: readonly Line[], mayWrite: boolean): readonly string[] {
  const present = productionValues()
  const missing = lines.filter(({ name }) => !(name in present))
  const shown = (line: Line, secret: string): string =>
    `  ${line.isSecret ? `${line.name}${secret}` : textOf(line).replaceAll("\n", " ")}`
  if (missing.length === 0) return []
  if (!mayWrite || existsSync(productionFile) || !excludeFromGit())
    return [
      `Write these variables to ${productionFile}, and keep that file out of git:`,
      ...missing.map((line) =>
        shown(
          line,
          `=   # ${line.comment === "generated" ? `random, such as from: ${line.name === "APP_KEY" ? "echo base64:$(openssl rand -base64 32)" : "openssl rand -hex 32"}` : line.comment}`,
        ),
      ),
    ]
  const isOpen = ({ value }: Line): boolean => value === undefined
  writeFileSync(
    productionFile,
    lines.map((line) => `${isOpen(line) ? "# " : ""}${textOf(line)}\n`).join(""),
    {
      mode: 0o600,
      flag: "wx",
    },
  )
  const [open, filled] = [lines.filter(isOpen), lines.filter((line) => !isOpen(line))]
  return [
    `Created ${productionFile}, which git ignores in this clone${filled.length > 0 ? ":" : "."}`,
    ...filled.map((line) => shown(line, `   # ${line.comment}`)),
    ...(open.length > 0
      ? ["Complete these lines in it, and remove the # before them:", ...open.map((line) => shown(line, ""))]
      : []),
  ]
}

/** Otherwise the owner's own file would count as a part of the project, whose values are public examples. */
export function excludeFromGit(): boolean {
  const isIgnored = (): boolean => git("check-ignore", productionFile) !== undefined
  const exclude = git("rev-parse", "--git-path", "info/exclude")
  if (exclude !== undefined && !isIgnored()) {
    mkdirSync(dirname(exclude), { recursive: true })
    appendFileSync(exclude, `\n${productionFile}\n`)
  }
  return isIgnored()
}
