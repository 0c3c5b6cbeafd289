import type { VNode } from "preact"
import type { FunnelStep } from "../../../src/api/contract/dashboard.ts"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, FoldedCard } from "../../components/basics.tsx"
import { formatValue } from "../../live/chart-scale.ts"
import { capitalize, formatCount, plural } from "../../words.ts"

const sides = ["canary", "baseline"] as const

export function Funnel({ funnel }: PageProps<"rollout">): VNode | null {
  if (!funnel) return null
  const { visitors, requestsPerVisitor, steps, omittedSteps, isBake } = funnel
  const widest = Math.max(...steps.flatMap(({ share }) => [share.canary, share.baseline]))
  return (
    <FoldedCard
      title="Visitor funnel"
      open={steps.some(({ finding }) => finding && finding.state !== "accepted")}
    >
      <p class="muted">Visits that began {isBake ? "during the bake" : "during the traffic steps"}</p>
      <dl class="stats">
        {sides.map((side) => (
          <div class={`side ${side}`}>
            <dt class="legend">{capitalize(side)} visitors</dt>
            <dd>
              {formatCount(visitors[side])}{" "}
              <small>{formatValue(requestsPerVisitor[side], "1")} requests per visitor</small>
            </dd>
          </div>
        ))}
      </dl>
      {steps.length === 0 ? (
        <p class="muted">No visitor has gone beyond the landing page.</p>
      ) : (
        <ol class="funnel">
          {steps.map((step) => (
            <Step step={step} widest={widest} />
          ))}
        </ol>
      )}
      {omittedSteps > 0 && <small>Not shown: {plural(omittedSteps, "other endpoint")}.</small>}
    </FoldedCard>
  )
}

const badges = {
  lost: { tone: "bad", word: "Lost" },
  regression: { tone: "bad", word: "Regression" },
  suspected: { tone: "wait", word: "Suspected" },
  accepted: { tone: "none", word: "Accepted" },
} as const

/** `widest`: the share that fills a bar, so that a funnel of rare steps is still legible. */
function Step({ step, widest }: { readonly step: FunnelStep; readonly widest: number }): VNode {
  const { endpoint, kind, reached, share, finding } = step
  const badge = finding && badges[finding.state]
  return (
    <li data-key={endpoint}>
      <div>
        <p>
          <strong>{endpoint}</strong> {kind === "private" && <small>after signing in </small>}
          {badge && <Badge {...badge} />}
        </p>
        {finding && <small>{finding.because}</small>}
      </div>
      <div>
        {sides.map((side) => (
          <p class={`bar ${side}`}>
            <small>{capitalize(side)}</small>
            <svg aria-hidden="true">
              <rect width={`${((100 * share[side]) / widest).toFixed(1)}%`} height="100%" />
            </svg>
            <span class={side === "canary" && badge?.tone === "bad" ? "regressed" : undefined}>
              {(100 * share[side]).toFixed(share[side] > 0 && share[side] < 0.01 ? 2 : 1)}%
            </span>
            <small>
              {formatCount(reached[side])}
              <span class="hidden"> visitors</span>
            </small>
          </p>
        ))}
      </div>
    </li>
  )
}
