import { sleep } from "../../../src/testing/wait.ts"
import type { Release } from "./deployment.ts"
import type { Scheduled } from "./schedule.ts"

/** Something that Immunity did about a release. `how` is a phase, `halted`, `new error`, or the reported cause. */
export type Reaction = { readonly at: number; readonly how: string; readonly because: string }

export function stopOf(release: Release): Reaction | undefined {
  const phase = release.rollout()?.phase
  switch (phase?.name) {
    case "holding":
      return phase.hold.why === "halted"
        ? { at: phase.since, how: "halted", because: phase.hold.because }
        : undefined
    case "aborting":
    case "rolling-back":
      return { at: phase.since, how: phase.then, because: phase.because }
    case "rolled-back":
    case "rollback-failed":
    case "failed":
    case "not-proven":
      return { at: phase.at, how: phase.name, because: phase.because }
    default:
      return undefined
  }
}

export function harmReportsOf(release: Release): readonly Reaction[] {
  const number = release.rollout()?.number
  return release
    .events()
    .flatMap(({ at, because, event }) =>
      event.type === "harm-reported" && event.rollout === number ? { at, how: event.cause, because } : [],
    )
}

export function announcementOf(release: Release): Reaction | undefined {
  const number = release.rollout()?.number
  const errors = release
    .events()
    .flatMap(({ at, because, event }) =>
      event.type === "errors-announced" && event.rollout === number ? { at, how: "new error", because } : [],
    )
  return [...harmReportsOf(release).filter(({ how }) => how !== "external"), ...errors].sort(
    (a, b) => a.at - b.at,
  )[0]
}

/** Waits until `isOver`, or until the release has been in use for `useMs`. */
export async function watch(release: Scheduled, useMs: number, isOver: () => unknown): Promise<void> {
  while (!isOver() && Date.now() - (release.usedFrom() ?? Date.now()) < useMs) await sleep(2_000)
}
