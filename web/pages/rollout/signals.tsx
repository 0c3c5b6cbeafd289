import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Card, FoldedCard } from "../../components/basics.tsx"
import { SignalRows } from "../../components/signal-rows.tsx"

export function Signals({ signals, rollout }: PageProps<"rollout">): VNode {
  const { rows } = signals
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
    <FoldedCard title="Signals and endpoints">
      <SignalRows {...signals} />
      {rollout.figuresNote && <p class="muted">{rollout.figuresNote}</p>}
      {rows.some(({ sampleUnit }) => sampleUnit === "independent requests") && (
        <p class="muted">
          A client that stays on one release counts with only a few of its requests, so there can be fewer
          independent requests than requests.
        </p>
      )}
      {evaluation && <a href={`/e/${evaluation.evidence}`}>Evidence of check {evaluation.number}</a>}
    </FoldedCard>
  )
}
