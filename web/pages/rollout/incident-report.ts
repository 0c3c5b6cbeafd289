import type { PageData } from "../../../src/api/contract/pages.ts"
import { plural } from "../../words.ts"

type Data = PageData["rollout"]

/** The incident summary as Markdown. It names configuration keys, but never their values. */
export function incidentReport(data: Data): string {
  const { rollout, errors, changes, url } = data
  const { summary } = rollout
  const { impact = [], found = [], unchecked = [] } = rollout.account ?? {}
  const { paths = [], omitted = 0 } = changes.files ?? {}
  const section = (title: string, items: readonly string[]): readonly string[] =>
    items.length === 0 ? [] : [`## ${title}`, items.map((item) => `- ${item}`).join("\n")]
  return [
    `# ${summary.word}: ${rollout.app} ${summary.commit} in ${summary.region}`,
    code(summary.sentence),
    `Started at ${new Date(summary.startedAt ?? summary.queuedAt).toISOString()}: <${url}>`,
    ...section(
      "Impact",
      impact.map(({ label, value }) => `${label}: ${code(value)}`),
    ),
    ...section(
      "Findings",
      found.map(({ state, signal, because }) => `${state}: ${code(`${signal}: ${because}`)}`),
    ),
    ...section(
      "Not checked",
      unchecked.map(({ names, because }) => code(`${names.join(", ")}: ${because}`)),
    ),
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
