import type { LoggedErrorView } from "../api/contract/record-view.ts"
import type { AccountView } from "../api/contract/views.ts"
import { line } from "../lib/terminal.ts"

const maxErrors = 3

/** Findings first, then the gaps, then the rest. `said`: the sentences above, which are not repeated. */
export function printAccount(account: AccountView, errors: readonly LoggedErrorView[], said: string): void {
  const { found, widespread, hints, impact, unchecked, checked } = account
  section("Found", [
    ...found.map(({ state, signal, because, entry }) => {
      const accept = entry === undefined ? "" : ` [${entry}]`
      return `${state.padEnd(9)} ${signal}${said.includes(because) ? ", as above" : `: ${because}`}${accept}`
    }),
    ...hints.map((hint) => `${"hint".padEnd(9)} ${hint}`),
    ...widespread.map(
      (entry) => `To accept this change at every endpoint, also unlisted ones, use the entry: ${entry}`,
    ),
  ])
  section(
    "New errors in the logs",
    errors
      .filter(({ isNew }) => isNew)
      .slice(0, maxErrors)
      .map(
        ({ message, count, path }) =>
          `${message} (${count === 1 ? "once" : `${count} times`}${path ? `, ${path}` : ""})`,
      ),
  )
  section(
    "Impact",
    impact.map(({ label, value }) => `${label}: ${value}`),
  )
  section(
    "Not checked",
    unchecked.map(({ names, because }) => `${names.join(", ")}: ${because}`),
  )
  section(
    "Checked",
    checked.map(({ stage, signal, because }) => `${stage.padEnd(10)} ${signal}: ${because}`),
  )
}

function section(title: string, rows: readonly string[]): void {
  if (rows.length === 0) return
  line(`  ${title}`)
  for (const row of rows) line(`    ${row}`)
  line()
}
