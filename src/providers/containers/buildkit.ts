import type { Instruction } from "../../lib/dockerfile.ts"

/** The classic builder does not predefine these. */
const platformArgument = /\$\{?(BUILD|TARGET)(PLATFORM|OS|ARCH|VARIANT)\b/

/** Whether Docker's classic builder would reject an instruction. */
export const needsBuildKit = ({ hasHeredoc, keyword, flags, words }: Instruction): boolean =>
  hasHeredoc ||
  (keyword === "HEALTHCHECK" && flags.some((flag) => flag.startsWith("--start-interval"))) ||
  (!["RUN", "CMD", "ENTRYPOINT", "HEALTHCHECK"].includes(keyword) &&
    words.some((word) => /\$\{\w+[-+#%/]/.test(word))) ||
  (["FROM", "ARG"].includes(keyword) && [...flags, ...words].some((word) => platformArgument.test(word))) ||
  (["RUN", "COPY", "ADD"].includes(keyword) && flags.some((flag) => !/^--(from|chown)=/.test(flag)))

/**
 * Disables `# syntax=` in every form that BuildKit accepts. A plain comment ends the directives.
 */
export function withBuiltInSyntax(dockerfile: string): string {
  if (/^(FROM|ARG)\s|^#[\w ,.'-]*\r?\n/.test(dockerfile)) return dockerfile
  const directives =
    /^(?:[^\S\n]*#[^\S\n]*(?:syntax|escape|check)[^\S\n]*=.*\r?\n)*/i.exec(dockerfile)?.[0] ?? ""
  const lines = directives.split("\n").slice(0, -1)
  const kept = lines.filter((line) => /^\s*#\s*escape\s*=/i.test(line))
  const comments = "#\n".repeat(Math.max(1, lines.length - kept.length))
  return kept.map((line) => `${line}\n`).join("") + comments + dockerfile.slice(directives.length)
}

/** Returns a function that turns each of BuildKit's progress messages into text for the log. */
export function traceReader(): (base64: string) => Buffer {
  const announced = new Set<string>()
  // The numbers are those of StatusResponse, Vertex and VertexLog in BuildKit's control.proto.
  return (base64) => {
    const status = Buffer.from(base64, "base64")
    const started = fields(status, 1).filter((step) => fields(step, 5).length > 0)
    const names = new Set(
      started.flatMap((step) => fields(step, 3).map(String)).filter((name) => !announced.has(name)),
    )
    for (const name of names) announced.add(name)
    const output = fields(status, 3).flatMap((entry) => fields(entry, 4))
    return Buffer.concat([...[...names].map((name) => Buffer.from(`${name}\n`)), ...output])
  }
}

/** The strings or messages with this number in a protocol buffer that has no fixed-size fields. */
export function fields(message: Buffer, number: number): readonly Buffer[] {
  const found: Buffer[] = []
  let at = 0
  const varint = (): number => {
    const byte = message[at++] ?? 0
    return byte < 128 ? byte : byte - 128 + 128 * varint()
  }
  while (at < message.length) {
    const [tag, value] = [varint(), varint()]
    if (tag % 8 !== 2) continue
    if (tag === number * 8 + 2) found.push(message.subarray(at, at + value))
    at += value
  }
  return found
}
