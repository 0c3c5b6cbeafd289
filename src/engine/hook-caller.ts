import type { JobId } from "../core/model/ids.ts"
import type { Effect } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import { errorText } from "../lib/error-text.ts"
import type { Dependencies } from "./dependencies.ts"
import { withTimeout } from "./with-timeout.ts"

type CallHook = Extract<Effect, { kind: "call-hook" }>

/** Calls an application's hooks in the background, without duplicate concurrent calls. */
export class HookCaller {
  readonly #parts: Pick<Dependencies, "hooks" | "clock">
  readonly #onResponse: (job: JobId, outcome: JobOutcome) => Promise<unknown>
  readonly #called = new Set<JobId>()

  constructor(
    parts: Pick<Dependencies, "hooks" | "clock">,
    onResponse: (job: JobId, outcome: JobOutcome) => Promise<unknown>,
  ) {
    this.#parts = parts
    this.#onResponse = onResponse
  }

  call(effects: readonly Effect[], until: AbortSignal): void {
    for (const effect of effects)
      if (effect.kind === "call-hook" && !this.#called.has(effect.question.id)) void this.#one(effect, until)
  }

  async #one({ to, timeout, question }: CallHook, until: AbortSignal): Promise<void> {
    this.#called.add(question.id)
    try {
      const because = await withTimeout(this.#parts.clock, timeout, until, (limit) =>
        this.#parts.hooks.call(to, question, limit),
      ).catch(errorText)
      if (until.aborted) return
      await this.#onResponse(
        question.id,
        because === undefined ? { kind: "passed" } : { kind: "failed", because },
      )
    } catch {
      // The result could not be stored, so the next turn retries the call.
    } finally {
      this.#called.delete(question.id)
    }
  }
}
