import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import type { Command } from "../state/input.ts"

const maxShares = 100

/** Gives or withdraws the consent that another application forwards paths of its addresses to this one. */
export function share(draft: Draft, command: Extract<Command, { type: "share" }>): Refusal | undefined {
  const { app, sharedWith = [] } = draft.state
  const { other, isShared, reason } = command
  if (other === app)
    return refuse(
      "bad-request",
      `${app} cannot be shared with itself; name the application whose file has paths`,
    )
  if (sharedWith.includes(other) === isShared)
    return refuse("wrong-phase", `${app} is ${isShared ? "already" : "not"} shared with ${other}`)
  if (isShared && sharedWith.length >= maxShares)
    return refuse(
      "not-allowed",
      `${app} is shared with ${maxShares} applications, which is the limit; withdraw one first`,
    )
  draft.add({ type: "app-shared", other, isShared }, reason)
  return undefined
}
