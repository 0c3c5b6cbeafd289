import type { VNode } from "preact"
import type { PageProps } from "../../src/api/contract/pages.ts"
import type { RecordView } from "../../src/api/contract/record-view.ts"
import { Badge, Card, List, Rows, Time } from "../components/basics.tsx"
import { CommandForm } from "../components/command-form.tsx"
import { Layout } from "../layout.tsx"
import { capitalize, plural } from "../words.ts"

const tab = "record"

/** The accuracy of an application's metrics and decisions. */
export function RecordPage(props: PageProps<"record">): VNode {
  const { app, metrics, actions, decisions, adoption, flaky, falseAlarms } = props.record
  const next = adoption.find(({ done }) => !done)
  const reviewed = decisions.filter(({ right }) => right !== undefined)
  const automation = actions.map(({ action, automatic, advice, sentence }) => (
    <li>
      <p class="grow">
        <strong>{capitalize(action)}</strong>: {sentence}.
      </p>
      {(advice !== "wait" || automatic) && (
        <CommandForm
          app={app}
          command={advice === "grant" ? "grant-automation" : "withdraw-automation"}
          target={action}
          fixed={{ tab, action }}
        />
      )}
    </li>
  ))
  return (
    <Layout {...props} title={`${app} track record`} app={app} tab={tab}>
      <div>
        <h1>Track record</h1>
        <p>
          {reviewed.length === 0
            ? "No decisions have been reviewed yet."
            : `${reviewed.filter(({ right }) => right).length} of ${reviewed.length} reviewed decisions were correct.`}
        </p>
        {next && (
          <p class="muted">
            Next step towards full automation: {next.next} ({next.sentence}).
          </p>
        )}
      </div>
      <Card title="Automation">
        <Rows rows={automation} />
      </Card>
      <Card title="Metrics">
        <Rows rows={metrics.map((metric) => <Metric {...metric} />)} />
        <small>{falseAlarms.sentence}</small>
      </Card>
      {flaky.length > 0 && (
        <Card title="Flaky tests">
          <List
            items={flaky.map(
              (one) => `${one.test} passed only after a retry in ${one.flaky} of ${one.runs} runs.`,
            )}
          />
        </Card>
      )}
      <Card title="Decisions">
        <Rows
          rows={decisions.map((decision) => <Decision {...decision} app={app} now={props.now} />)}
          limit={20}
        />
      </Card>
    </Layout>
  )
}

const Metric = ({
  metric,
  accused,
  precision,
  recall,
  blind: withoutData,
  proposal,
}: RecordView["metrics"][number]): VNode => (
  <li>
    <div class="grow">
      <strong>{metric}</strong>
      <p class="muted">
        Flagged {plural(accused, "release")}
        {precision.of > 0 && ` (${precision.right} of ${precision.of} confirmed)`}.
        {recall.of > 0 && ` Detected ${recall.right} of ${plural(recall.of, "bad release")}.`}
        {withoutData > 0 && ` Had no data in ${plural(withoutData, "rollout")}.`}
      </p>
      {proposal && (
        <p>
          Setting <code>{proposal.line}</code> in <code>immunity.yaml</code> would have avoided{" "}
          {plural(proposal.spares.length, "false alarm")} and missed{" "}
          {plural(proposal.misses.length, "bad release")}.
        </p>
      )}
    </div>
  </li>
)

function Decision(
  props: RecordView["decisions"][number] & { readonly app: string; readonly now: number },
): VNode {
  const { app, rollout, action, right, truth } = props
  const isBad = right === (action !== "advance")
  const [form, fixed] = [{ app, command: "report-incident" } as const, { tab, rollout: String(rollout) }]
  return (
    <li>
      <div class="grow">
        <a class="name" href={`/a/${app}/r/${rollout}`}>
          {capitalize(props.action)}: {props.subject || props.commit}
        </a>
        <p>{props.because}</p>
        <small>
          {props.region} · {props.autonomy} · <Time at={props.at} now={props.now} /> · outcome:{" "}
          {props.outcome}
          {truth && ` · the release was ${truth}`}
        </small>
      </div>
      {right === undefined ? (
        <Badge tone="none" word="Not reviewed" />
      ) : (
        <Badge tone={right ? "ok" : "bad"} word={right ? "Correct" : "Incorrect"} />
      )}
      <div class="inline">
        {!isBad && <CommandForm {...form} label="It was bad" fixed={{ ...fixed, finding: "bad" }} />}
        {right === undefined && (
          <CommandForm
            {...form}
            label={action === "advance" ? "It was good" : "False alarm"}
            fixed={{ ...fixed, finding: "false-alarm", at: "" }}
          />
        )}
      </div>
    </li>
  )
}
