import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Card } from "../../components/basics.tsx"
import { ChangeList, ErrorList } from "./causes.tsx"
import { incidentReport } from "./incident-report.ts"

export function Incident(props: PageProps<"rollout">): VNode {
  const { from, account } = props.rollout
  return (
    <Card
      title="Incident summary"
      aside={
        <button type="button" data-copy="report">
          Copy as Markdown
        </button>
      }
    >
      <dl class="stats">
        {account?.impact.map(({ label, value }) => (
          <div>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <div class="columns">
        <div>
          <h3>Errors in the logs</h3>
          <ErrorList {...props} />
        </div>
        <div>
          <h3>{from ? `Changes since ${from.commit}` : "Changes"}</h3>
          <ChangeList {...props} />
        </div>
      </div>
      <details class="more">
        <summary>View as Markdown</summary>
        <textarea id="report" aria-label="Incident report" rows={14} readOnly value={incidentReport(props)} />
      </details>
    </Card>
  )
}
