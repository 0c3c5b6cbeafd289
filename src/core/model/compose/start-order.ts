// Decides what happens next in a group of containers, from what its containers are doing.
import type { ComposeContainer } from "./model.ts"

export type MemberRules = Pick<ComposeContainer, "name" | "dependsOn" | "restarts" | "runsOnce">

export type MemberFacts =
  | { readonly state: "created" }
  /** `problem`: why it is not healthy yet. */
  | { readonly state: "running"; readonly problem: string | undefined }
  /** `failures`: how often it has been started again. */
  | { readonly state: "ended"; readonly hasSucceeded: boolean; readonly failures: number }
  | { readonly state: "missing" }

export type StartStep =
  | { readonly kind: "start"; readonly names: readonly string[] }
  | { readonly kind: "wait"; readonly name: string; readonly because: string }
  | { readonly kind: "fail"; readonly name: string }
  | { readonly kind: "ready" }

/** A container that waits for another by exiting gets about half a minute. */
export const maxRestarts = 8

/** The next step of a group that has not been ready yet. `members` has no cycle. */
export function nextStartStep(
  members: readonly MemberRules[],
  factsOf: (name: string) => MemberFacts,
): StartStep {
  const all = members.map((member) => ({ ...member, facts: factsOf(member.name) }))
  const isDone = ({ runsOnce, facts }: (typeof all)[number]): boolean =>
    runsOnce === true && facts.state === "ended" && facts.hasSucceeded
  const failed = all.find(
    (one) =>
      one.facts.state === "missing" ||
      (one.facts.state === "ended" && !isDone(one) && (!one.restarts || one.facts.failures >= maxRestarts)),
  )
  // nginx exits if its API has, and only the API's log has the reason.
  const causeOf = (member: (typeof all)[number]): string => {
    const ended = all.find(
      (one) =>
        one.facts.state === "ended" && !isDone(one) && member.dependsOn.some(({ name }) => name === one.name),
    )
    return ended ? causeOf(ended) : member.name
  }
  if (failed) return { kind: "fail", name: causeOf(failed) }
  const isMet = ({ name, condition }: MemberRules["dependsOn"][number]): boolean => {
    const other = all.find((one) => one.name === name)
    if (!other || isDone(other)) return true
    if (other.facts.state !== "running" || condition === "completed") return false
    return condition === "started" || other.facts.problem === undefined
  }
  const due = all.filter((one) => one.facts.state !== "running" && !isDone(one) && one.dependsOn.every(isMet))
  if (due.length > 0) return { kind: "start", names: due.map(({ name }) => name) }
  for (const { name, runsOnce, facts } of all) {
    const because = facts.state === "running" && (runsOnce ? "it has not finished" : facts.problem)
    if (because) return { kind: "wait", name, because }
  }
  return { kind: "ready" }
}

/** The container whose end ends a group that has been ready. Its neighbours may keep its address, so it never restarts alone. */
export const endedMember = (
  members: readonly MemberRules[],
  isRunning: (name: string) => boolean,
): string | undefined => members.find(({ name, runsOnce }) => !runsOnce && !isRunning(name))?.name
