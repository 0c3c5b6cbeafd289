import type { PageData } from "../../../src/api/contract/pages.ts"
import { formatCount, formatDuration, plural } from "../../words.ts"

type Data = PageData["rollout"]

/** The headline facts of a failed rollout, as labels and values. */
export function impactOf({ rollout, signals }: Data): readonly (readonly [string, string])[] {
  const { harm, back, tests, releaseCommand } = rollout
  const worst = signals.rows.find(({ tone }) => tone === "bad")
  const job =
    releaseCommand?.passed === false ? "Release command" : tests.find(({ passed }) => passed === false)?.name
  const facts = {
    [worst ? (worst.verdict ? "Failing signal" : "Failing endpoint") : "Failing check"]: worst?.name ?? job,
    "Suspected endpoint":
      worst?.verdict && signals.rows.find(({ tone, verdict }) => tone === "wait" && !verdict)?.name,
    "Requests affected": affectedRequests(rollout, signals),
    "Time with traffic": harm.milliseconds > 0 && formatDuration(harm.milliseconds),
    "Rollback took": back && formatDuration(back.milliseconds),
  }
  return Object.entries(facts).flatMap(([label, value]) => (value ? [[label, value] as const] : []))
}

function affectedRequests(
  { harm, answers, look: evaluation, timeline }: Data["rollout"],
  { rows }: Data["signals"],
): string {
  if (!timeline.some(({ type }) => type === "step-started")) return "None"
  if (harm.requests === 0) return "Not measured"
  // Visitors and samples do not say how many requests a change affected.
  const isUncounted = rows.some(
    ({ tone, sampleUnit }) =>
      tone === "bad" && (sampleUnit === "visitors" || sampleUnit === "sampled responses"),
  )
  if (isUncounted) return `Up to ${formatCount(harm.requests)}`
  // A 404, an empty body or a slow response affects a user too, but is not part of the error rate.
  const findings = evaluation?.stage === "mirroring" ? [] : (answers?.paths ?? [])
  const byEndpoint = Map.groupBy(
    findings.filter(({ endpoint, state }) => endpoint && state === "proven"),
    ({ endpoint }) => endpoint,
  )
  const flagged = [...byEndpoint.values()].reduce(
    (sum, found) => sum + Math.max(...found.map(({ raw }) => raw)),
    0,
  )
  const affected = Math.min(harm.requests, Math.max(harm.bad, flagged))
  return `${affected === 0 ? "Up to" : `${formatCount(affected)} of`} ${formatCount(harm.requests)}`
}

/** The incident summary as Markdown. It names configuration keys, but never their values. */
export function incidentReport(data: Data): string {
  const { rollout, signals, errors, changes, url } = data
  const { summary } = rollout
  const { paths = [], omitted = 0 } = changes.files ?? {}
  const section = (title: string, items: readonly string[]): readonly string[] =>
    items.length === 0 ? [] : [`## ${title}`, items.map((item) => `- ${item}`).join("\n")]
  return [
    `# ${summary.word}: ${rollout.app} ${summary.commit} in ${summary.region}`,
    code(summary.sentence),
    `Started at ${new Date(summary.startedAt ?? summary.queuedAt).toISOString()}: <${url}>`,
    ...section(
      "Impact",
      impactOf(data).map(([label, value]) => `${label}: ${code(value)}`),
    ),
    ...section("Regressions", [
      ...new Set(signals.rows.filter(({ tone }) => tone === "bad").map(({ because }) => code(because))),
    ]),
    ...section(
      "New errors",
      errors
        .filter(({ isNew }) => isNew)
        .map(({ message, count }) => `${code(message)} (${plural(count, "time")})`),
    ),
    ...section(
      "Commits",
      changes.commits.map(({ commit, subject, author }) => `${commit} ${code(subject)} by ${code(author)}`),
    ),
    ...section("Files", [...paths.map(code), ...(omitted > 0 ? [`and ${omitted} more`] : [])]),
    ...section("Configuration keys", changes.keys.map(code)),
  ].join("\n\n")
}

/** A code span keeps paths and log lines from becoming links, images or mentions. */
const code = (text: string): string => `\`${text.replaceAll("`", "'").replaceAll(/\s+/g, " ") || " "}\``
