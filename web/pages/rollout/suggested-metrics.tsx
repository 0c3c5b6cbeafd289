import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Rows } from "../../components/basics.tsx"
import { formatCount, plural } from "../../words.ts"

export function SuggestedMetrics({ suggestedMetrics }: PageProps<"rollout">): VNode | null {
  if (suggestedMetrics.length === 0) return null
  const rows = suggestedMetrics.map(({ endpoint, reached, visitors, line }, i) => (
    <li class="snippet" data-key={endpoint}>
      <label for={`metric-${i}`} id={`metric-label-${i}`} class="grow">
        <span>
          <strong>{endpoint}</strong>{" "}
          <small>
            succeeded for {formatCount(reached)} of {plural(visitors, "visitor")}
          </small>
        </span>
      </label>
      <button type="button" data-copy={`metric-${i}`} aria-describedby={`metric-label-${i}`}>
        Copy
      </button>
      <textarea id={`metric-${i}`} rows={3} readOnly value={`metrics:\n  list:\n    ${line}`} />
    </li>
  ))
  return (
    <details class="card more" data-key="suggested-metrics">
      <summary>{plural(rows.length, "suggested business metric")}</summary>
      <p class="muted">
        Add one to <code>immunity.yaml</code> to halt a release in which fewer visitors succeed at this
        endpoint. With <code>critical: true</code>, the release is rolled back instead.
      </p>
      <Rows rows={rows} />
    </details>
  )
}
