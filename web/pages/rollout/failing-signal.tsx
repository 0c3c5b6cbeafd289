import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card } from "../../components/basics.tsx"
import { Charts } from "../../components/chart.tsx"

/** The chart of the worst regression. Some findings, such as a lost field, have no chart. */
export function FailingSignal({ signals }: PageProps<"rollout">): VNode | null {
  const [worst] = signals.rows.flatMap((row) => {
    const chart = row.verdict ? row.charts[0] : row.findingChart
    return row.tone === "bad" && chart ? [{ row, chart }] : []
  })
  if (!worst) return null
  const { name, tone, status } = worst.row
  const { title } = worst.chart
  return (
    <Card title="Failing signal" aside={<Badge tone={tone} word={status} />}>
      <Charts charts={[{ ...worst.chart, title: title === name ? name : `${name}: ${title}` }]} />
    </Card>
  )
}
