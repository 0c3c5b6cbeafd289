import type { ComposeContainer } from "../../core/model/compose/model.ts"
import type { Policy } from "../../core/model/policy.ts"
import { type Read, readPolicy } from "../read-policy.ts"

/** By their paths. A text that starts with "-> " is a symbolic link. */
export type Files = Readonly<Record<string, string>>

/** `keys` are added to an immunity.yaml with one region. */
export function readProduct(
  keys: object,
  files: Files,
  { folder = "", pins }: { folder?: string; pins?: string } = {},
): Read {
  const text = JSON.stringify({
    version: 1,
    app: "shop",
    regions: [{ name: "live", listen: 8101, gate: "button" }],
    ...keys,
  })
  const entries = new Map(
    Object.entries(files).map(
      ([path, content]) => [path, content.startsWith("-> ") ? "link" : "file"] as const,
    ),
  )
  const read = (path: string): string | undefined => files[path]?.replace(/^-> /, "")
  return readPolicy(text, { file: "immunity.yaml", folder, pins, files: () => ({ folder, entries, read }) })
}

export function policyIn(read: Read): Policy {
  if ("problems" in read) throw new Error(errorsIn(read).join("\n"))
  return read.policy
}

export const errorsIn = (read: Read): readonly string[] =>
  "problems" in read
    ? read.problems.filter(({ severity }) => severity === "error").map(({ message }) => message)
    : []

export const containerIn = (read: Read, name: string): ComposeContainer | undefined =>
  policyIn(read).run.compose?.containers.find((container) => container.name === name)
