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

export function Findings({ rollout, exploration }: PageProps<"rollout">): VNode | null {
  const { app, summary, behind, account, answers } = rollout
  const { hints = [], widespread = [] } = account ?? {}
  const { withdrawable = [] } = answers ?? {}
  const isStopped = summary.tone === "bad"
  // An exploration's report lists its own findings, but it is below the first screen of a stopped rollout.
  const isShownHere = (entry: string | undefined): boolean =>
    isStopped || !exploration.report?.findings.some((finding) => finding.entry === entry)
  const found = account?.found.filter(({ entry }) => isShownHere(entry)) ?? []
  const accepted = answers?.accepted.filter(isShownHere) ?? []
  if (found.length + hints.length + accepted.length === 0) return null
  const form = (
    command: "accept-answers" | "withdraw-answers",
    paths: string,
    label?: string,
  ): VNode | null =>
    behind ? null : (
      <CommandForm
        app={app}
        command={command}
        fixed={{ rollout: String(summary.number), paths }}
        given={{ commit: summary.commit }}
        {...(label !== undefined && { label })}
      />
    )
  const rows = [
    ...found.map(({ signal, state, because, entry, mayExposeData }) => (
      <li data-key={entry ?? signal}>
        <div class="grow">
          {because}
          <p>
            <small>
              {signal} {entry && <code>{entry}</code>}
            </small>
          </p>
        </div>
        {mayExposeData && <Badge tone="wait" word="May expose private data" />}
        <Badge {...badges[state]} />
        {entry && state !== "accepted" && form("accept-answers", entry)}
        {entry && withdrawable.includes(entry) && form("withdraw-answers", entry)}
      </li>
    )),
    ...hints.map((hint) => (
      <li>
        <span class="grow">{hint}</span>
        <Badge {...badges.hint} />
      </li>
    )),
    ...accepted
      .filter((entry) => !found.some((one) => one.entry === entry))
      .map((entry) => (
        <li data-key={entry}>
          <span class="grow">
            <code>{entry}</code>
          </span>
          <Badge {...badges.accepted} />
          {withdrawable.includes(entry) && form("withdraw-answers", entry)}
        </li>
      )),
  ]
  return (
    <Card title="Findings">
      <Rows rows={rows} limit={isStopped ? 3 : 5} />
      {widespread.map((entry) => (
        <div class="spread">
          <p class="grow">
            <code>{entry}</code> accepts this change at every endpoint, also at those that are not listed.
          </p>
          {form("accept-answers", entry, "Accept everywhere")}
        </div>
      ))}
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
          <summary>Show the {plural(checked.length, "check")} that found nothing</summary>
          <List items={checked.map(({ stage, signal, because }) => `${signal} (${stage}): ${because}`)} />
        </details>
      )}
    </Card>
  )
}
