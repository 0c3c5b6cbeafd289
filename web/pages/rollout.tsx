import type { CommandName } from "../../src/api/contract/commands.ts"
import type { LoggedErrorView } from "../../src/api/contract/record-view.ts"
import type {
  AnswersView,
  AppView,
  MigrationView,
  RolloutView,
  Series,
  TimelineEntry,
  VerdictView,
} from "../../src/api/contract/views.ts"
import { Badge, type Common, Layout, Order, Time } from "../layout.tsx"
import { type Subjects, subjectsOf, withSubjects } from "../subjects.ts"
import { lasted, left, phaseWord, value, verdictIcon, verdictWord } from "../words.ts"
import { Chart } from "./chart.tsx"
import { Errors } from "./errors.tsx"
import { type LastLines, Log } from "./log.tsx"

/** The rollout's changes to data that both releases share, and the promises about it. */
function Migration(props: { readonly rollout: RolloutView; readonly migration: MigrationView }) {
  const { migration } = props
  const { app, summary, behind } = props.rollout
  return (
    <section>
      <h2>{migration.kind === "contract" ? "A contract step" : "It expands what releases share"}</h2>
      <p>{migration.window}.</p>
      <ul>
        {migration.paths.map((path) => (
          <li>
            <code>{path}</code>
          </li>
        ))}
        {migration.shared.map((promise) => (
          <li>{promise}</li>
        ))}
      </ul>
      {migration.noWayBack && <p>No swap back: {migration.noWayBack}.</p>}
      {(behind === undefined ? migration.waitsForKept : []).map((region) => (
        <Order
          app={app}
          command="release-pools"
          of={region}
          fields={{ region, rollout: String(summary.number) }}
        />
      ))}
    </section>
  )
}

/** One rollout: the state, harm to users, past actions and next steps, in this order. */
export function RolloutPage(
  props: Common & {
    readonly rollout: RolloutView
    readonly app: AppView
    readonly errors?: readonly LoggedErrorView[]
    readonly log?: LastLines
  },
) {
  const { rollout, errors = [] } = props
  const { summary, harm, look } = rollout
  const subjects = subjectsOf({ ...props.app, rollouts: [summary, ...props.app.rollouts] })
  return (
    <Layout {...props} title={`${rollout.app}#${summary.number}`} app={rollout.app}>
      <section class={`hero ${summary.tone}`}>
        <p>
          <Badge tone={summary.tone} word={phaseWord(summary)} />
        </p>
        <h1>{withSubjects(summary.sentence, subjects)}</h1>
        {rollout.major && <p>This is {rollout.major}.</p>}
        {rollout.search && (
          <p>
            <strong>{rollout.search.sentence}</strong>
          </p>
        )}
        {rollout.newRules && (
          <p>
            Its <code>immunity.yaml</code> judges releases by other rules:{" "}
            <a href={`/a/${rollout.app}/r/${summary.number}/replay`}>what they would have changed</a>.
          </p>
        )}
        {harm.bad > 0 && (
          <p>
            {harm.bad} of {harm.requests} requests to it were answered badly
            {harm.milliseconds > 0 && ` in ${lasted(harm.milliseconds)}`}.
          </p>
        )}
        {rollout.back && (
          <p>
            All users were on {withSubjects(rollout.back.to, subjects)} {lasted(rollout.back.milliseconds)}{" "}
            after the decision.
          </p>
        )}
        <p>
          {rollout.behind ??
            (props.app.locks.length > 0 ||
            props.app.tone === "bad" ||
            (summary.phase === "holding" && !summary.asks)
              ? withSubjects(props.app.todo, subjects)
              : summary.asks
                ? "A person must decide."
                : "You need to do nothing right now.")}
        </p>
        {summary.wait && (
          <p>
            Waits for {summary.wait.for}
            {summary.wait.until !== undefined && (
              <>
                {" "}
                until <Time at={summary.wait.until} now={props.now} />, {left(summary.wait.until, props.now)}{" "}
                left
              </>
            )}
            ; then: {summary.wait.then}.
          </p>
        )}
        <div class="orders">
          {rollout.actions.map((action) => (
            <Order
              app={rollout.app}
              command={(action === "resume" ? "resume-rollout" : action) as CommandName}
              of={summary.commit}
              consequences={rollout.consequences[action] ?? []}
              fields={{
                rollout: String(summary.number),
                ...(action === "approve" ? { digest: rollout.digest ?? "", evidence: rollout.evidence } : {}),
              }}
              named={action === "approve" && rollout.notAuthor === true && typeof props.signedIn !== "string"}
            />
          ))}
        </div>
      </section>
      {rollout.migration && <Migration rollout={rollout} migration={rollout.migration} />}
      <div class="beside">
        {look && (
          <section>
            <h2>
              Why: look {look.number}, {look.stage}
            </h2>
            <p>
              Rule <strong>{look.decision.rule}</strong> says <strong>{look.decision.action}</strong> (
              {look.decision.autonomy}): {look.decision.because}.{" "}
              <a href={`/e/${look.evidence}`}>The evidence</a>
            </p>
            <ul class="cards tiles">
              {look.verdicts.map((verdict) => (
                <Tile
                  verdict={verdict}
                  series={rollout.series.find((series) => series.metric === verdict.metric)}
                />
              ))}
            </ul>
          </section>
        )}
        {(errors.length > 0 || props.log) && (
          <div>
            <Errors errors={errors} now={props.now} />
            <Log log={props.log} />
          </div>
        )}
      </div>
      {rollout.releaseCommand && (
        <section>
          <h2>Release command</h2>
          <p>
            {rollout.releaseCommand.because ?? (rollout.releaseCommand.passed ? "Succeeded" : "Running")} ·
            its output: <code>immunity logs {rollout.releaseCommand.job}</code>
          </p>
        </section>
      )}
      {rollout.tests.length > 0 && (
        <section>
          <h2>Tests</h2>
          <ul>
            {rollout.tests.map(({ name, job, passed, because }) => (
              <li>
                {because ?? `${name}: ${passed === undefined ? "runs" : passed ? "passed" : "failed"}`} · its
                output: <code>immunity logs {job}</code>
              </li>
            ))}
          </ul>
        </section>
      )}
      {rollout.hooks.length > 0 && (
        <section>
          <h2>Hooks</h2>
          <ul>
            {rollout.hooks.map((sentence) => (
              <li>{sentence}</li>
            ))}
          </ul>
        </section>
      )}
      {rollout.answers && <Answers rollout={rollout} answers={rollout.answers} />}
      {rollout.foresight.length > 0 && (
        <section>
          <h2>What this comparison can see</h2>
          <ul>
            {rollout.foresight.map((sentence) => (
              <li>{sentence}</li>
            ))}
          </ul>
        </section>
      )}
      <section>
        <h2>Steps</h2>
        {rollout.bound && <p>It climbs as the evidence allows: {rollout.bound}.</p>}
        <ol>
          {rollout.steps.map((step) => (
            <li>
              {Math.round(step.weight * 100)} % of the traffic on {Math.round(step.capacity * 100)} % of the
              capacity: {step.state}
            </li>
          ))}
        </ol>
      </section>
      <section>
        <h2>Cost</h2>
        <p>
          {rollout.cost.minutes} instance minutes beside what serves; such instances now: {rollout.cost.extra}
          .
        </p>
        {rollout.cost.says.map((sentence) => (
          <p>{withSubjects(sentence, subjects)}.</p>
        ))}
      </section>
      {rollout.configuration.version > 0 && (
        <section>
          <h2>Configuration {rollout.configuration.version}</h2>
          {rollout.configuration.changes.length === 0 ? (
            <p>The same as that of what it replaces.</p>
          ) : (
            <ul>
              {rollout.configuration.changes.map((change) => (
                <li>
                  <code>{change}</code>
                </li>
              ))}
            </ul>
          )}
        </section>
      )}
      <h2>What happened</h2>
      <Timeline entries={[...rollout.timeline].reverse()} subjects={subjects} now={props.now} />
      <p class="quiet">
        Artifact <code>{rollout.digest ?? "none"}</code>, attempt {summary.attempt}, strategy{" "}
        {summary.strategy}
      </p>
    </Layout>
  )
}

const answerWords: Readonly<Record<string, string>> = {
  proven: "differs",
  suspected: "may differ",
  accepted: "accepted",
}

/** Differences in the candidate's answers, with forms to accept them. */
function Answers({ rollout, answers }: { readonly rollout: RolloutView; readonly answers: AnswersView }) {
  const { app, summary, behind } = rollout
  return (
    <section>
      <h2>Changed behaviour</h2>
      <p>
        {answers.compared} requests compared
        {answers.paths.length === 0 && ", no path differs on the candidate alone"}.
        {answers.accepted.length > 0 && ` Accepted for ${summary.commit}: ${answers.accepted.join(", ")}.`}
      </p>
      <ul class="cards">
        {answers.paths.map((one, at) => (
          <li class="card">
            <h3>
              <code>
                {one.endpoint} {one.path}
              </code>
            </h3>
            <p>
              <strong>{answerWords[one.state]}</strong>
              {one.structural && one.stable !== undefined && " in shape"}: {one.because}
            </p>
            {one.state !== "accepted" && behind === undefined && (
              <Order
                app={app}
                command="accept-answers"
                id={`reason-accept-${at}`}
                given={{ paths: `${one.endpoint} ${one.path}`.trim(), commit: summary.commit }}
                fields={{ rollout: String(summary.number), path: `${one.endpoint} ${one.path}`.trim() }}
              />
            )}
          </li>
        ))}
      </ul>
      {(behind === undefined ? answers.withdrawable : []).map((path, at) => (
        <Order
          app={app}
          command="withdraw-answers"
          of={path}
          id={`reason-withdraw-${at}`}
          given={{ paths: path, commit: summary.commit }}
          fields={{ rollout: String(summary.number), path }}
        />
      ))}
    </section>
  )
}

function Tile({ verdict, series }: { readonly verdict: VerdictView; readonly series: Series | undefined }) {
  const { unit, difference } = verdict
  return (
    <li class={`card verdict ${verdict.kind}`}>
      <h3>
        {verdict.metric} {verdict.critical && <span class="quiet">critical</span>}{" "}
        {verdict.advisory && <span class="quiet">advisory</span>}
      </h3>
      <p class="verdict-word">
        <span aria-hidden="true">{verdictIcon[verdict.kind]}</span> {verdictWord[verdict.kind]}
      </p>
      {verdict.canary && verdict.control && (
        <p>
          {value(verdict.control.value, unit)} → {value(verdict.canary.value, unit)}
        </p>
      )}
      {difference && (
        <p class="quiet">
          difference {value(difference.estimate, unit)} [{value(difference.low, unit)},{" "}
          {value(difference.high, unit)}]
        </p>
      )}
      {series && <Chart series={series} unit={unit} />}
      <p>{verdict.because}</p>
    </li>
  )
}

export function Timeline(props: {
  readonly entries: readonly TimelineEntry[]
  readonly subjects: Subjects
  readonly now: number
}) {
  const { entries, subjects, now } = props
  return (
    <ol class="timeline">
      {entries.map((entry) => (
        <li>
          <Time at={entry.at} now={now} />
          <span>
            <strong>{withSubjects(entry.title, subjects)}</strong>{" "}
            <span class="quiet">{withSubjects(entry.because, subjects)}</span>
            {entry.evidence && (
              <>
                {" "}
                <a href={`/e/${entry.evidence}`}>evidence of entry {entry.sequence}</a>
              </>
            )}
          </span>
          <span class="quiet">{entry.by}</span>
        </li>
      ))}
    </ol>
  )
}
