import { handleCommand } from "./commands.ts"
import { Draft, type Refusal } from "./evolve/draft.ts"
import { handleFact } from "./facts.ts"
import { settle } from "./settle.ts"
import type { Application } from "./state/application.ts"
import type { Recorded } from "./state/events.ts"
import type { Command, Fact, Input } from "./state/input.ts"
import type { Limits } from "./state/limits.ts"
import { underPresentName } from "./state/names.ts"

/** The result of an input: events to store together, or a refusal that changes nothing. */
export type Decided = { readonly events: readonly Recorded[] } | { readonly refused: Refusal }

/** Handles an application's command or fact, then applies every due rule until nothing more follows. */
export function decide(state: Application, input: Input, limits: Limits = {}): Decided {
  if (state.ahead && isFact(input)) return { events: [] }
  const draft = new Draft(state, input.at, input.by, limits)
  const refused = isFact(input) ? handleFact(draft, input) : handleCommand(draft, input, input.by)
  // Messages name the application, so a renamed one is refused again under its present name.
  if (refused)
    return {
      refused:
        (state.names && !isFact(input) && refusalOf(underPresentName(state), input, limits)) || refused,
    }
  if (!draft.state.ahead) settle(draft)
  return { events: draft.events }
}

/** Why a command would be refused; without deciding what follows from it, which takes much longer. */
export const refusalOf = (
  state: Application,
  command: Extract<Input, Command>,
  limits: Limits = {},
): Refusal | undefined => handleCommand(new Draft(state, command.at, command.by, limits), command, command.by)

const facts: ReadonlySet<string> = new Set<Fact["type"]>([
  "commit-seen",
  "branch-rewritten",
  "source-read",
  "preview-password-seen",
  "checks-reported",
  "job-ended",
  "data-folders-seen",
  "lost-artifacts-seen",
  "observed",
  "evaluated",
  "assessed",
  "usage-assessed",
  "workers-assessed",
  "errors-found",
  "analyzed",
  "status-changed",
  "tick",
])

const isFact = (input: Command | Fact): input is Fact => facts.has(input.type)
