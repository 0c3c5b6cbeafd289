import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card, List, Rows } from "../../components/basics.tsx"
import { CommandForm } from "../../components/command-form.tsx"
import { plural } from "../../words.ts"

const badges = {
  proven: { tone: "bad", word: "Proven" },
  suspected: { tone: "wait", word: "Suspected" },
  accepted: { tone: "none", word: "Accepted" },
  hint: { tone: "none", word: "Hint" },
} as const

export function Findings({ rollout }: PageProps<"rollout">): VNode | null {
  const { app, summary, behind, account, answers } = rollout
  const { found = [], hints = [], widespread = [] } = account ?? {}
  const { accepted = [], withdrawable = [] } = answers ?? {}
  if (found.length + hints.length + accepted.length === 0) return null
  const form = (command: "accept-answers" | "withdraw-answers", paths: string): VNode | null =>
    behind ? null : (
      <CommandForm
        app={app}
        command={command}
        fixed={{ rollout: String(summary.number), paths }}
        given={{ commit: summary.commit }}
        {...(command === "withdraw-answers" && { target: paths })}
      />
    )
  const rows = [
    ...found.map(({ signal, state, because, entry }) => (
      <li data-key={entry ?? signal}>
        <div class="grow">
          {because}
          <p>
            <small>
              {signal} {entry && <code>{entry}</code>}
            </small>
          </p>
        </div>
        <Badge {...badges[state]} />
        {entry && state !== "accepted" && form("accept-answers", entry)}
      </li>
    )),
    ...hints.map((hint) => (
      <li>
        <span class="grow">{hint}</span>
        <Badge {...badges.hint} />
      </li>
    )),
  ]
  return (
    <Card title="Findings">
      {rows.length > 0 && <Rows rows={rows} limit={5} />}
      {widespread.map((entry) => (
        <div class="spread">
          <p class="grow">
            <code>{entry}</code> accepts this change at every endpoint, also at those that are not listed.
          </p>
          {form("accept-answers", entry)}
        </div>
      ))}
      {accepted.length > 0 && (
        <div class="spread">
          <p class="grow">
            Accepted for {summary.commit}: {accepted.join(", ")}
          </p>
          {withdrawable.map((entry) => form("withdraw-answers", entry))}
        </div>
      )}
    </Card>
  )
}

export function Coverage({ rollout: { account, summary } }: PageProps<"rollout">): VNode | null {
  const { unchecked = [], checked = [] } = account ?? {}
  if (unchecked.length + checked.length === 0) return null
  const rows = unchecked.map(({ names, because }) => (
    <li>
      <span>
        <strong>{names.join(", ")}</strong>: {because}
      </span>
    </li>
  ))
  return (
    <Card title={summary.tone === "busy" ? "Not checked yet" : "Not checked"}>
      {rows.length > 0 ? <Rows rows={rows} limit={4} /> : <p class="muted">Every check had enough data.</p>}
      {checked.length > 0 && (
        <details class="more">
          <summary>{plural(checked.length, "check")} passed</summary>
          <List items={checked.map(({ stage, signal, because }) => `${signal} (${stage}): ${because}`)} />
        </details>
      )}
    </Card>
  )
}
