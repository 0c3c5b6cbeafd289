import { readFileSync } from "node:fs"
import { parseEnvFile } from "../../lib/env-file.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { readStandardInput } from "../../lib/standard-input.ts"
import { configurationLimits } from "./command-table.ts"
import type { Wanted } from "./config-scopes.ts"

type Imported = {
  readonly changes: readonly Wanted[]
  readonly warnings: readonly string[]
}

const maxErrorsShown = 20

/** Reads a .env file, or standard input for `-`. Every key is a secret unless `plain` names it. */
export function importChanges(file: string, plain: readonly string[]): Imported {
  const { values, forAllRegions, errors, warnings } = parseEnvFile(readInput(file))
  const problems = errors.length > 0 ? errors : problemsOf(values, plain)
  if (problems.length > 0) {
    const more = problems.length > maxErrorsShown ? [`and ${problems.length - maxErrorsShown} more`] : []
    const heading = `cannot import ${file}; nothing was changed`
    throw new Stop(exit.usage, [heading, ...problems.slice(0, maxErrorsShown), ...more].join("\n  "))
  }
  return {
    changes: [...values].map(([key, value]) => ({
      key,
      value,
      secret: !plain.includes(key),
      ...(forAllRegions?.has(key) && { scope: "all" }),
    })),
    warnings,
  }
}

function problemsOf(values: ReadonlyMap<string, string>, plain: readonly string[]): readonly string[] {
  const { changes } = configurationLimits
  if (values.size === 0) return ["it has no KEY=VALUE lines"]
  if (values.size > changes) return [`it has ${values.size} keys; split it into files of at most ${changes}`]
  return [
    ...plain
      .filter((key) => !values.has(key))
      .map((key) => `--plain ${key}: the file has no such key; check the spelling`),
    ...[...values].flatMap(([key, value]) => valueProblem(key, value) ?? []),
  ]
}

export function valueProblem(key: string, value: string): string | undefined {
  const { valueLength } = configurationLimits
  // A character outside the basic plane, such as an emoji, is two UTF-16 units.
  const length = value.replaceAll(/[\u{10000}-\u{10ffff}]/gu, "_").length
  return length > valueLength
    ? `${key} has ${length} characters; shorten it to at most ${valueLength}`
    : undefined
}

function readInput(file: string): Buffer {
  try {
    return file === "-" ? readStandardInput() : readFileSync(file)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new Stop(
      exit.usage,
      `cannot read ${file} (${code}); give the path of a .env file, or - for standard input`,
    )
  }
}
