import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Card } from "../../components/basics.tsx"
import { incidentReport } from "./incident-report.ts"

export function Incident(props: PageProps<"rollout">): VNode {
  const { account } = props.rollout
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
      <details class="more">
        <summary>View as Markdown</summary>
        <textarea id="report" aria-label="Incident report" rows={14} readOnly value={incidentReport(props)} />
      </details>
    </Card>
  )
}
