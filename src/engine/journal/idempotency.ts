import { hash } from "node:crypto"
import { type Refusal, refuse } from "../../core/evolve/draft.ts"
import { canonicalJson } from "../../core/model/canonical-json.ts"
import type { Command, Fact } from "../../core/state/input.ts"

/** The stored result of a command. `of` is absent where an earlier version stored it. */
type Kept = { readonly version: number; readonly of?: string }

/** The result to store with a command's events, which tells a retry from another command with the same id. */
export const keptOf = (command: Command | Fact, version: number): Kept => ({
  version,
  of: fingerprint(command),
})

/**
 * Refuses a different command under a known id; undefined for a retry of the same one
 * (draft-ietf-httpapi-idempotency-key-header, 2.7).
 */
export function keyConflict(kept: unknown, command: Command | Fact): Refusal | undefined {
  const { of } = kept as Kept
  if (of === undefined || of === fingerprint(command)) return undefined
  const because =
    "this Idempotency-Key was already used for a different request, so this request was not executed"
  return refuse("key-reused", `${because}. Retry with a new Idempotency-Key`)
}

/** Canonical JSON, because a store may reorder the keys of a forwarded command. */
const fingerprint = (command: Command | Fact): string =>
  hash("sha256", canonicalJson(unsealed(command))).slice(0, 16)

/** Sealing the same value twice gives different text. */
function unsealed(command: Command | Fact): unknown {
  if (command.type !== "configure") return command
  const changes = command.changes.map(({ value, ...change }) => ({
    ...change,
    value: value && "sealed" in value ? "sealed" : value,
  }))
  return { ...command, changes }
}
