import type { HookRequest } from "../core/state/effects.ts"

/** Calls an external system to check whether a stage may proceed. */
export interface Hooks {
  /** Undefined if the stage may proceed; otherwise returns or throws the reason. */
  call(to: string, question: HookRequest, signal: AbortSignal): Promise<string | undefined>
}
