import { quoted } from "./failure.ts"
import type { Run, Step, Visitor } from "./run.ts"

const maxFields = 5
const maxEarlierSubmissions = 2

/** The sentences that lead a person to what step `shownAt` shows. `cause`: an earlier step that matters. */
export function stepsToReproduce(
  steps: readonly Step[],
  run: Run,
  shownAt: number,
  cause = shownAt,
): readonly string[] {
  const { observations } = run
  const markers = observations[shownAt]?.markers ?? []
  const writes = observations.flatMap(({ entered }, at) =>
    at < shownAt && entered.some(({ marker }) => marker !== undefined && markers.includes(marker))
      ? [at]
      : [],
  )
  const targets = [...(cause === shownAt ? writes.slice(-maxEarlierSubmissions) : []), cause, shownAt]
  const indexes = [...new Set(targets.flatMap((target) => trailTo(steps, target)))].sort((a, b) => a - b)
  let visitor: Visitor | undefined
  return indexes.flatMap((index) => {
    const step = steps[index]
    if (!step) return []
    const introduction = step.visitor === visitor ? [] : introduce(steps, index)
    visitor = step.visitor
    return [...introduction, ...describe(step, run, index)]
  })
}

/** The steps from the last page that was opened. */
function trailTo(steps: readonly Step[], target: number): readonly number[] {
  const own = steps.flatMap(({ visitor }, at) =>
    at <= target && visitor === steps[target]?.visitor ? [at] : [],
  )
  const start = own.findLastIndex((at) => !["press", "submit"].includes(steps[at]?.action.kind ?? ""))
  return own.slice(Math.max(start, 0))
}

function introduce(steps: readonly Step[], index: number): readonly string[] {
  const visitor = steps[index]?.visitor
  const [start = index] = trailTo(steps, index)
  const hasEntered = steps.some(
    (step, at) =>
      at < start &&
      step.visitor === visitor &&
      step.action.kind === "submit" &&
      step.action.purpose !== "data",
  )
  if (visitor === "first") return hasEntered ? ["Sign in."] : []
  const signIn = visitor === "second" ? ", and sign up as another user" : ", and sign in"
  return [`Use a new browser${hasEntered ? signIn : ""}.`]
}

function describe({ action }: Step, { observations }: Run, index: number): readonly string[] {
  const { path, entered = [], requests = [] } = observations[index] ?? {}
  if (action.kind === "press")
    return [`Press ${quoted(action.button.label || action.button.name || "the icon")}.`]
  if (action.kind !== "submit") return [`Open ${requests.find(({ isPage }) => isPage)?.path ?? path}`]
  if (action.purpose !== "data") return [action.purpose === "sign-up" ? "Sign up." : "Sign in."]
  const values = entered.filter(({ name }) => !name.startsWith("password "))
  const listed = values.slice(0, maxFields).map(({ label, value }) => `${quoted(label)} to ${quoted(value)}`)
  const more = values.length > maxFields ? `, fill in ${values.length - maxFields} more fields` : ""
  const submit = action.form.label === "" ? "submit the form" : `press ${quoted(action.form.label)}`
  return [
    listed.length > 0 ? `Set ${listed.join(", ")}${more}, and ${submit}.` : `Without a change, ${submit}.`,
  ]
}
