import type { VNode } from "preact"
import type { SignalRow, SignalTable } from "../../src/api/contract/dashboard.ts"
import { formatValue } from "../live/chart-scale.ts"
import { formatCount, plural } from "../words.ts"
import { Badge } from "./basics.tsx"
import { Charts } from "./chart.tsx"

/** Rows are disclosure elements instead of table rows, so that they open without JavaScript. */
export const SignalRows = ({ rows, omittedEndpoints }: SignalTable): VNode => (
  <>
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
    {omittedEndpoints > 0 && (
      <small>Not shown: {plural(omittedEndpoints, "endpoint")} with less traffic.</small>
    )}
  </>
)

function Row({ row, open }: { readonly row: SignalRow; readonly open: boolean }): VNode {
  const { name, canary, control: baseline, unit } = row
  const { difference, advisory } = row.verdict ?? {}
  const format = (value: number | undefined): string => (value === undefined ? "–" : formatValue(value, unit))
  const shown = (side: SignalRow["canary"]): string => {
    if (!side?.range) return format(side?.value)
    const { low, high } = side.range
    if (high === undefined) return `above ${format(low)}`
    return low === 0 ? `up to ${format(high)}` : `${formatValue(low, "1")} to ${format(high)}`
  }
  return (
    <details data-key={name} open={open}>
      <summary class="cells">
        <span>
          <strong>{name}</strong> <small>{row.detail}</small>
        </span>
        <span class={row.tone === "bad" ? "regressed" : undefined}>
          <span class="hidden">Canary </span>
          {shown(canary)}
        </span>
        <span>
          <span class="hidden">Baseline </span>
          {shown(baseline)}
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
            !canary?.range &&
            ` · Estimated difference: ${format(difference.estimate)} (${format(difference.low)} to ${format(difference.high)})`}
          {advisory && ` · Advisory: ${advisory}`}
        </small>
      </div>
    </details>
  )
}
