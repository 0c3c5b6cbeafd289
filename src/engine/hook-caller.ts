import type { JobId } from "../core/model/ids.ts"
import type { Effect } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import { errorText } from "../lib/error-text.ts"
import type { Dependencies } from "./dependencies.ts"
import { withTimeout } from "./with-timeout.ts"

type AskHook = Extract<Effect, { kind: "call-hook" }>

/** Calls an application's hooks in the background, without duplicate concurrent calls. */
export class HookCaller {
  readonly #parts: Pick<Dependencies, "hooks" | "clock">
  readonly #answered: (job: JobId, outcome: JobOutcome) => Promise<unknown>
  readonly #asked = new Set<JobId>()

  constructor(
    parts: Pick<Dependencies, "hooks" | "clock">,
    answered: (job: JobId, outcome: JobOutcome) => Promise<unknown>,
  ) {
    this.#parts = parts
    this.#answered = answered
  }

  ask(effects: readonly Effect[], until: AbortSignal): void {
    for (const effect of effects)
      if (effect.kind === "call-hook" && !this.#asked.has(effect.question.id)) void this.#one(effect, until)
  }

  async #one({ to, timeout, question }: AskHook, until: AbortSignal): Promise<void> {
    this.#asked.add(question.id)
    try {
      const because = await withTimeout(this.#parts.clock, timeout, until, (limit) =>
        this.#parts.hooks.ask(to, question, limit),
      ).catch(errorText)
      if (until.aborted) return
      await this.#answered(
        question.id,
        because === undefined ? { kind: "passed" } : { kind: "failed", because },
      )
    } catch {
      // The result could not be stored, so the next turn retries the call.
    } finally {
      this.#asked.delete(question.id)
    }
  }
}
