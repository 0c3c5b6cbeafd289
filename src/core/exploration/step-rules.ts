import { pageWords } from "../model/word-lists.ts"
import {
  type Failure,
  hasFailed,
  hasWritten,
  isWrite,
  type Moment,
  type Pair,
  pageBefore,
  quoted,
  wasDone,
} from "./failure.ts"
import type { SeenRequest } from "./run.ts"

type RuleFailure = Omit<Failure, "step" | "shownAt" | "divides"> & Partial<Pick<Failure, "divides">>

/** The failures that can be seen at the step that causes them. */
export const failuresAt = (moment: Moment, pair: Pair): readonly Failure[] =>
  [failedRequests, scriptErrors, brokenPage, deadButton, lostReveal, lostSignIn]
    .flatMap((rule) => rule(moment, pair))
    .map((found) => ({ step: moment.index, shownAt: moment.index, divides: false, ...found }))

const hasEntered = ({ visitor, index }: Moment, { steps }: Pair): boolean =>
  steps.some(
    (step, at) =>
      at <= index &&
      step.visitor === visitor &&
      step.action.kind === "submit" &&
      step.action.purpose !== "data",
  )

function failedRequests(moment: Moment, pair: Pair): readonly RuleFailure[] {
  const { before, after, visitor } = moment
  const hasWorked = (request: SeenRequest): boolean => {
    const same = before.requests.filter(({ endpoint }) => endpoint === request.endpoint)
    // A new request for data may fail only because the environment has no network.
    const alike = before.requests.filter((other) =>
      request.isPage ? other.isPage : isWrite(request) && isWrite(other),
    )
    const counterparts = same.length > 0 ? same : alike
    const isServerError = ({ status }: SeenRequest): boolean => status === 0 || status >= 500
    const failed = isServerError(request) && request.isPage ? isServerError : hasFailed
    return counterparts.length > 0 && !counterparts.some(failed)
  }
  const mayBeRefused = (request: SeenRequest): boolean => {
    const { status, isPage } = request
    if (status === 0 || status >= 500) return false
    const isGuest = visitor === "anonymous" || visitor === "second"
    const asksToSignIn =
      (status === 401 || status === 403) && !isPage && !isWrite(request) && !hasEntered(moment, pair)
    return (
      status === 429 || isGuest || asksToSignIn || after.needsOtherInput || after.outcome === "substituted"
    )
  }
  return after.requests
    .filter((request) => hasFailed(request) && hasWorked(request) && !mayBeRefused(request))
    .map((request) => ({
      rule: "request",
      subject: request.endpoint,
      because: `${request.endpoint} ${request.status === 0 ? "gets no response" : `returns ${request.status}`}`,
      divides: isWrite(request) || request.status === 0,
    }))
}

const isMissingGlobal = ({ message }: { readonly message: string }): boolean =>
  /ReferenceError: \S+ is not defined|TypeError: window\.\S+ is not a/.test(message)

function scriptErrors({ after }: Moment, { baseline, candidate }: Pair): readonly RuleFailure[] {
  if (after.problems.length === 0) return []
  const known = baseline.observations.flatMap(({ problems }) => problems)
  // The browser reaches no CDN, so a release that relies on one lacks its globals.
  const lacksLibrary =
    candidate.blockedHosts.some((host) => !baseline.blockedHosts.includes(host)) ||
    (baseline.blockedHosts.length > 0 && known.some(isMissingGlobal))
  return after.problems
    .filter((problem) => problem.kind !== "dependency" && !(lacksLibrary && isMissingGlobal(problem)))
    .filter(({ signature }) => !known.some((other) => other.signature === signature))
    .map(({ kind, signature, message }) => ({
      rule: kind === "asset" ? "request" : "script",
      subject: signature,
      because: message,
    }))
}

/** Longer lines with such words are usually prose about them, as in a changelog. */
const maxGarbledLength = 60

function brokenPage({ before, after }: Moment): readonly RuleFailure[] {
  if (after.requests.some((request) => request.isPage && hasFailed(request))) return []
  const isBlank = ({ text, hasElements, data }: Moment["after"]): boolean =>
    text.length + data.length === 0 && !hasElements
  if (isBlank(after) && !isBlank(before))
    return [{ rule: "page", subject: "blank", because: "the page is blank" }]
  const hasReplacedText = before.text.some((line) => !after.text.includes(line))
  return (["serverError", "garbled", "errorMessage"] as const).flatMap((list) => {
    const { pattern } = pageWords[list]
    const line = after.text.find(
      (text) =>
        pattern.test(text) &&
        (list === "serverError" || (hasReplacedText && text.length <= maxGarbledLength)),
    )
    return line === undefined || before.text.some((text) => pattern.test(text))
      ? []
      : [{ rule: "page", subject: list, because: `the page shows ${quoted(line)}`, evidence: line } as const]
  })
}

function deadButton(
  { action, before, after, index }: Moment,
  { steps, baseline }: Pair,
): readonly RuleFailure[] {
  if (action.kind !== "press" || after.outcome !== "done" || after.hasEffect) return []
  const earlier = pageBefore(steps, baseline, index)
  const hasShown = before.page !== earlier?.page || before.text.join() !== earlier.text.join()
  if (!hasWritten(before) && !hasShown) return []
  const { label, name, key } = action.button
  const because = `the button ${quoted(label || name || "without a label")} has no effect`
  return [{ rule: "button", subject: key, because, divides: hasWritten(before), evidence: label }]
}

/** The control still changes something, such as a class, but its menu, panel or dialog does not appear. */
function lostReveal(
  { action, before, after, index }: Moment,
  { steps, baseline, candidate }: Pair,
): readonly RuleFailure[] {
  const control = action.kind === "press" ? action.button : action.kind === "follow" ? action.link : undefined
  const [old, own] = [pageBefore(steps, baseline, index), pageBefore(steps, candidate, index)]
  if (!control || after.outcome !== "done" || !after.hasEffect || !wasDone(old) || !wasDone(own)) return []
  const hasOtherResult =
    after.revealed.length > 0 || after.hasOtherEffect || after.isFresh || after.path !== own.path
  // A failed request is the cause, and a message about a write is not what the control is for.
  if (hasOtherResult || after.requests.some(hasFailed) || hasWritten(before)) return []
  // A panel may now be open from the start, and a label that only changes, as to "Copied", reveals nothing.
  const shown = [...own.text, control.label].join("\n")
  const lost = before.revealed.filter((part) => !shown.includes(part))
  const [first] = lost
  const hasGrown = before.text.length > old.text.length || before.revealed.length > 2
  if (first === undefined || !hasGrown || lost.length * 2 <= before.revealed.length) return []
  const because = `the ${control.kind} ${quoted(control.label || control.name || "without a label")} no longer shows ${quoted(first)}`
  return [{ rule: "button", subject: control.key, because, evidence: control.label }]
}

function lostSignIn(moment: Moment, pair: Pair): readonly RuleFailure[] {
  const { action, before, after } = moment
  if (!after.isSignedOut || before.isSignedOut || after.needsOtherInput || !hasEntered(moment, pair))
    return []
  const isSignIn = action.kind === "submit" && action.purpose === "sign-in"
  const because = isSignIn ? "the user cannot sign in" : "the user is signed out"
  return [{ rule: "sign-in", subject: "", because, divides: true }]
}

/** A form that has saved something counts as lost only if nothing new could have taken its place. */
export function lostForms({ steps, baseline, candidate, recorded }: Pair): readonly Failure[] {
  const known = new Set([...baseline.controls, ...recorded.controls])
  if (candidate.controls.some((key) => !known.has(key))) return []
  return steps.flatMap(({ action }, step) => {
    const [before, after] = [baseline.observations[step], candidate.observations[step]]
    if (action.kind !== "submit" || after?.outcome !== "missing" || !wasDone(before) || !hasWritten(before))
      return []
    if (candidate.controls.includes(action.form.key) || !wasDone(pageBefore(steps, candidate, step)))
      return []
    const fields = action.fields.map(({ label, name }) => label || name).slice(0, 4)
    const because = `the form with ${fields.map(quoted).join(", ")} is gone`
    const shownAt = steps.findLastIndex(({ visitor }, at) => at < step && visitor === steps[step]?.visitor)
    return [{ rule: "form", step, shownAt, subject: action.form.key, because, divides: false } as const]
  })
}
