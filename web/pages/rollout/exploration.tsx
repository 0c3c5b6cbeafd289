import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card, logUrl } from "../../components/basics.tsx"
import { CommandForm } from "../../components/command-form.tsx"
import { WhatChanged } from "../../components/what-changed.tsx"
import { capitalize } from "../../words.ts"

export function Exploration({
  rollout,
  exploration: { report, unreached },
}: PageProps<"rollout">): VNode | null {
  const { app, summary, behind, exploration, answers } = rollout
  if (!exploration) return null
  const { state, sentence, baseline, job } = exploration
  const form = (command: "accept-answers" | "withdraw-answers", paths: string): VNode | null =>
    behind ? null : (
      <CommandForm
        app={app}
        command={command}
        fixed={{ rollout: String(summary.number), paths }}
        given={{ commit: summary.commit }}
      />
    )
  const actionFor = (entry: string): VNode | null =>
    answers?.accepted.includes(entry) ? (
      <>
        <Badge tone="none" word="Accepted" />
        {answers.withdrawable.includes(entry) && form("withdraw-answers", entry)}
      </>
    ) : (
      form("accept-answers", entry)
    )
  return (
    <Card
      title="What changed"
      aside={
        <>
          {state !== "skipped" && (
            <span>
              Compared with <code>{baseline}</code>
            </span>
          )}
          {job && <a href={logUrl(app, job)}>Log</a>}
        </>
      }
    >
      <p>
        {capitalize(sentence)}.
        {state === "explored" && !report && " Its server is unreachable, or no longer keeps the report."}
      </p>
      {report && (
        <WhatChanged
          report={report}
          unreached={unreached}
          actionFor={actionFor}
          imageUrl={(name) => `/v1/apps/${app}/rollouts/${summary.number}/screenshot?name=${name}`}
          linksImages={true}
        />
      )}
    </Card>
  )
}
