import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import type { ExternalView } from "../../../src/api/contract/views.ts"
import { Badge, Card, Time } from "../../components/basics.tsx"
import { SignalRows } from "../../components/signal-rows.tsx"

/** The analyses of an application that another system deploys. One of them shows its measurements. */
export const Analyses = ({
  external,
  app: { app },
  shownAnalysis,
  now,
}: PageProps<"app"> & { readonly external: ExternalView }): VNode => (
  <>
    <p class="muted">Another system deploys this application. Mode: {external.mode}.</p>
    {external.analyses.map(({ number, release, tone, word, from, rollback, ...analysis }) => (
      <Card title={`#${number} ${release}`} aside={<Badge tone={tone} word={word} />}>
        <p class="muted" id={`analysis-${number}`}>
          <code>{analysis.canary}</code> compared with <code>{analysis.baseline}</code> from{" "}
          <Time at={from} now={now} />, {analysis.intervals} of {analysis.totalIntervals} intervals
        </p>
        {analysis.outcome && <p>{analysis.because}</p>}
        {rollback && <p>{rollback.sentence}</p>}
        {number === shownAnalysis?.number ? (
          <>
            <SignalRows {...shownAnalysis.signals} />
            {analysis.series && <small>Comparing {analysis.series}.</small>}
          </>
        ) : (
          <a href={`/a/${app}/r/${number}`}>View measurements</a>
        )}
      </Card>
    ))}
  </>
)
