import { type Instruction, parseDockerfile, unquoted, variablesOf } from "../../lib/dockerfile.ts"
import { isNamed, type Stage, stagesOf } from "../../lib/dockerfile-stages.ts"
import { expand, imagesOf, unknown } from "./build-isolation.ts"

type Choice = {
  readonly file: string
  readonly target: string | undefined
  readonly args: Readonly<Record<string, string>>
  /** The names that a secret mount can have a value for. */
  readonly secretIds?: readonly string[]
}

/**
 * The Dockerfile with which every builder makes what today's `docker build` would. Unused stages are emptied, because
 * the classic builder would run them. Lines and stages keep their numbers. `target` is spelled as in the file.
 */
export function portableDockerfile(
  text: string,
  { file, target, args, secretIds = [] }: Choice,
): { readonly text: string; readonly target: string | undefined } {
  const instructions = parseDockerfile(text)
  const stages = stagesOf(instructions)
  const globals = instructions.filter(({ line }) => line < (stages[0]?.instructions[0]?.line ?? 0))
  const last = target === undefined ? stages.length - 1 : stages.findLastIndex(isNamed(target))
  if (target !== undefined && last < 0) throw new Error(missingStage(file, target, stages))
  const used = usedStages(stages, last, globalArguments(globals, args))
  const lines = text.split("\n")
  const endOf = (one: Instruction): number =>
    (instructions[instructions.indexOf(one) + 1]?.line ?? lines.length + 1) - 1
  for (const [i, stage] of stages.entries())
    for (const one of stage.instructions) {
      for (const flag of one.flags)
        if (isNeedless(flag, secretIds)) dropFlag(flag, lines, one.line - 1, endOf(one))
      if (!used.has(i)) lines.fill("", one.line - 1, endOf(one))
      if (!used.has(i) && one.keyword === "FROM")
        lines[one.line - 1] = stage.name === undefined ? "FROM scratch" : `FROM scratch AS ${stage.name}`
    }
  return { text: lines.join("\n"), target: target === undefined ? undefined : stages[last]?.name }
}

/** Declares an argument before the first `RUN` of each stage, so that only layers with the same key are reused. */
export function withCacheKey(text: string, key: string): string {
  const firstRuns = stagesOf(parseDockerfile(text)).map(
    ({ instructions }) => instructions.find(({ keyword }) => keyword === "RUN")?.line,
  )
  return text
    .split("\n")
    .map((line, i) => (firstRuns.includes(i + 1) ? `ARG IMMUNITY_REBUILD=${key}\n${line}` : line))
    .join("\n")
}

function missingStage(file: string, target: string, stages: readonly Stage[]): string {
  const names = stages.flatMap(({ name }) => name ?? [])
  const fix = names.length > 0 ? `use one of ${names.join(", ")}` : "remove build.target"
  return `build.target is "${target}", but ${file} has no stage of that name; ${fix}`
}

function globalArguments(
  instructions: readonly Instruction[],
  given: Choice["args"],
): Map<string, readonly string[]> {
  const values = new Map<string, readonly string[]>(Object.entries(given).map(([name, one]) => [name, [one]]))
  for (const [name, value = ""] of instructions.flatMap(variablesOf))
    if (!Object.hasOwn(given, name)) values.set(name, expand(value, values))
  return values
}

/** A reference that only the engine can work out may mean any earlier stage. */
function usedStages(
  stages: readonly Stage[],
  last: number,
  globals: Map<string, readonly string[]>,
): ReadonlySet<number> {
  const used = new Set([last])
  for (const at of used)
    for (const one of stages[at]?.instructions ?? []) {
      const isBase = one.keyword === "FROM"
      const hasVariable = one.flags.some((flag) => /\bfrom=[^,]*\$/.test(unquoted(flag)))
      for (const reference of hasVariable ? [unknown] : imagesOf(one, globals))
        for (const [i, stage] of stages.entries()) {
          const isMeant = isNamed(reference)(stage) || (!isBase && reference === String(i))
          if (i < at ? isMeant || reference.includes(unknown) : isMeant && !isBase) used.add(i)
        }
    }
  return used
}

/**
 * `--link` only lets BuildKit reuse more layers, and older builders reject it. An optional secret without a value is
 * not mounted by `docker build` either, but fails a build through Docker's API.
 */
function isNeedless(flag: string, secretIds: readonly string[]): boolean {
  if (/^--link(=|$)/.test(flag)) return true
  const isOptionalSecret = /^--mount=.*type=secret/.test(flag) && !/\brequired(?!=false)|\$/.test(flag)
  return isOptionalSecret && !secretIds.some((id) => flag.includes(id))
}

function dropFlag(flag: string, lines: string[], start: number, end: number): void {
  const at = lines.findIndex((text, i) => i >= start && i < end && !/^\s*#/.test(text) && text.includes(flag))
  if (at >= 0) lines[at] = lines[at]?.replace(flag, "") ?? ""
}

/** The instructions that a piece of output announces, in the words of the classic builder, Podman or BuildKit. */
export const stepsIn = (output: string): readonly string[] =>
  [
    ...output.matchAll(
      /^(?:Step \d+\/\d+ :|(?:\[\d+\/\d+\] )?STEP \d+(?:\/\d+)?:|\[[\w./ -]*\d+\/\d+\]) ([A-Za-z]+ .*)/gm,
    ),
  ]
    .map(([, step = ""]) => step.replaceAll(/\s+/g, " ").trim())
    .filter((step) => instructionStart.test(step) && !/^FROM scratch\b/.test(step))

const instructionStart =
  /^(FROM|RUN|COPY|ADD|WORKDIR|ARG|ENV|USER|EXPOSE|VOLUME|CMD|ENTRYPOINT|HEALTHCHECK|LABEL|SHELL|STOPSIGNAL|ONBUILD|MAINTAINER) /i
