import type { VNode } from "preact"
import type { SignalRow } from "../../../src/api/contract/dashboard.ts"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card } from "../../components/basics.tsx"
import { Charts } from "../../components/chart.tsx"
import { formatValue } from "../../live/chart-scale.ts"
import { formatCount, plural } from "../../words.ts"

/** Rows are disclosure elements instead of table rows, so that they open without JavaScript. */
export function Signals({ signals: { rows, omittedEndpoints }, rollout }: PageProps<"rollout">): VNode {
  const { look: evaluation, summary } = rollout
  if (rows.length === 0)
    return (
      <Card title="Signals and endpoints">
        <p class="empty">
          {summary.endedAt === undefined
            ? "No measurements yet. They appear when the release receives traffic."
            : "This rollout has no measurements."}
        </p>
      </Card>
    )
  return (
    <Card
      title="Signals and endpoints"
      aside={evaluation && <a href={`/e/${evaluation.evidence}`}>Evidence of check {evaluation.number}</a>}
    >
      <div class="signals">
        <div class="cells" aria-hidden="true">
          {["Signal", "Canary", "Baseline", "Samples", "Status"].map((column) => (
            <small>{column}</small>
          ))}
        </div>
        {rows.map((row, i) => (
          <Row row={row} open={i === 0 && (row.tone === "bad" || row.tone === "wait")} />
        ))}
      </div>
      {rollout.figuresNote && <p class="muted">{rollout.figuresNote}</p>}
      {rows.some(({ sampleUnit }) => sampleUnit === "independent requests") && (
        <p class="muted">
          A client that stays on one release counts with only a few of its requests, so there can be fewer
          independent requests than requests.
        </p>
      )}
      {omittedEndpoints > 0 && (
        <small>Not shown: {plural(omittedEndpoints, "endpoint")} with less traffic.</small>
      )}
    </Card>
  )
}

function Row({ row, open }: { readonly row: SignalRow; readonly open: boolean }): VNode {
  const { name, canary, control: baseline, unit } = row
  const { difference, advisory } = row.verdict ?? {}
  const format = (value: number | undefined): string => (value === undefined ? "–" : formatValue(value, unit))
  return (
    <details data-key={name} open={open}>
      <summary class="cells">
        <span>
          <strong>{name}</strong> <small>{row.detail}</small>
        </span>
        <span class={row.tone === "bad" ? "regressed" : undefined}>
          <span class="hidden">Canary </span>
          {format(canary?.value)}
        </span>
        <span>
          <span class="hidden">Baseline </span>
          {format(baseline?.value)}
        </span>
        <span class="muted">
          <span class="hidden">Samples </span>
          {canary ? `${formatCount(Math.round(canary.samples))} ${row.sampleUnit}` : "–"}
        </span>
        <span>
          <Badge tone={row.tone} word={row.status} />
        </span>
      </summary>
      <div class="stack">
        {row.charts.length > 0 && <Charts charts={row.charts} />}
        <small>
          {row.because}
          {difference &&
            ` · Estimated difference: ${format(difference.estimate)} (${format(difference.low)} to ${format(difference.high)})`}
          {advisory && ` · Advisory: ${advisory}`}
        </small>
      </div>
    </details>
  )
}
