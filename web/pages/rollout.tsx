import type { VNode } from "preact"
import { type CommandName, commands } from "../../src/api/contract/commands.ts"
import type { PageProps } from "../../src/api/contract/pages.ts"
import { Badge, Card, Time } from "../components/basics.tsx"
import { CommandForm, UnlockForm } from "../components/command-form.tsx"
import { Timeline } from "../components/timeline.tsx"
import { Layout } from "../layout.tsx"
import { subjectsOf } from "../subjects.ts"
import { formatDuration } from "../words.ts"
import { Coverage, Findings } from "./rollout/account.tsx"
import { Changes, LoggedErrors } from "./rollout/causes.tsx"
import { Checks, Details, Migration, MigrationTrial } from "./rollout/details.tsx"
import { Exploration } from "./rollout/exploration.tsx"
import { FailingSignal } from "./rollout/failing-signal.tsx"
import { Funnel } from "./rollout/funnel.tsx"
import { Incident } from "./rollout/incident.tsx"
import { Progress } from "./rollout/progress.tsx"
import { Signals } from "./rollout/signals.tsx"
import { SuggestedMetrics } from "./rollout/suggested-metrics.tsx"

/** The state and the next action, then the sections in the order that this state calls for. */
export function RolloutPage(props: PageProps<"rollout">): VNode {
  const { rollout, now } = props
  const { summary } = rollout
  return (
    <Layout
      {...props}
      title={`${rollout.app}#${summary.number}`}
      app={rollout.app}
      refreshSeconds={summary.tone === "busy" ? 5 : 60}
    >
      <div class="heading">
        <div class="grow">
          <h1>
            {summary.subject || summary.commit} <Badge tone={summary.tone} word={summary.word} />
          </h1>
          <p class="muted">
            Rollout #{summary.number} to {summary.region} · <code>{summary.commit}</code> · {summary.author} ·{" "}
            <Time at={summary.queuedAt} now={now} />
          </p>
        </div>
        <Actions {...props} />
      </div>
      <Status {...props} />
      {summary.tone === "bad" || isStop(summary.proposal) ? (
        <CauseFirst {...props} />
      ) : (
        <CoverageFirst {...props} />
      )}
      <Card title="History">
        <Timeline
          entries={rollout.timeline.toReversed()}
          subjects={subjectsOf(props.app)}
          now={now}
          limit={4}
        />
      </Card>
      <SuggestedMetrics {...props} />
      <Details {...props} />
    </Layout>
  )
}

/** The reader of a stopped rollout looks for its cause, which must fit on the first screen of a laptop. */
function CauseFirst(props: PageProps<"rollout">): VNode {
  const { summary, tests, releaseCommand } = props.rollout
  // While a proposal is open there is no incident to sum up yet, and the present traffic matters more.
  const isStopped = summary.tone === "bad"
  const hasFailedJob = [releaseCommand, ...tests].some((job) => job?.passed === false)
  return (
    <>
      <div class="cause">
        <Findings {...props} />
        <FailingSignal {...props} />
        {hasFailedJob && <Checks {...props} />}
        {(props.errors.length > 0 || props.log) && <LoggedErrors {...props} />}
        <Changes {...props} />
      </div>
      {!isStopped && <Progress {...props} />}
      {isStopped && summary.startedAt !== undefined && <Incident {...props} />}
      <Funnel {...props} />
      <MigrationTrial {...props} />
      <Exploration {...props} />
      {summary.startedAt === undefined && <Incident {...props} />}
      <Coverage {...props} />
      {isStopped && <Progress {...props} />}
      <Migration {...props} />
      {summary.startedAt !== undefined && <Signals {...props} />}
      {!hasFailedJob && <Checks {...props} />}
    </>
  )
}

/** Once a release is promoted, its gaps matter more than the long report of an exploration that it has passed. */
function CoverageFirst(props: PageProps<"rollout">): VNode {
  const { summary } = props.rollout
  const [isRunning, isPromoted] = [summary.tone === "busy", summary.phase === "succeeded"]
  return (
    <>
      <Findings {...props} />
      {isPromoted && <Coverage {...props} />}
      <Exploration {...props} />
      <MigrationTrial {...props} />
      {isRunning && <Progress {...props} />}
      {!isPromoted && <Coverage {...props} />}
      {!isRunning && <Progress {...props} />}
      <Migration {...props} />
      {summary.startedAt !== undefined && <Signals {...props} />}
      <Funnel {...props} />
      <Checks {...props} />
      <div class="columns">
        <Changes {...props} />
        {props.errors.length > 0 && <LoggedErrors {...props} />}
      </div>
    </>
  )
}

function Status(props: PageProps<"rollout">): VNode {
  const { app, summary, status, major, search, newRules } = props.rollout
  // The answers to a proposal say what comes next.
  const wait = isStop(summary.proposal) && summary.weight > 0 ? undefined : summary.wait
  return (
    <div class={`notice ${summary.tone}`}>
      <p>
        <strong>{summary.sentence}</strong>
      </p>
      <p>
        {status.sentence !== summary.sentence && <ApplicationState {...props} />}
        {status.todo}
      </p>
      {wait && (
        <p>
          {!summary.sentence.includes(wait.for) && `Waiting for ${wait.for}. `}
          {wait.until === undefined
            ? "Next"
            : `If nothing changes within ${formatDuration(wait.until - props.now)}`}
          : {wait.then}.
        </p>
      )}
      {search && <p>{search.sentence}</p>}
      {major && <p>This is {major}.</p>}
      {newRules && (
        <p>
          This release changes the analysis rules.{" "}
          <a href={`/a/${app}/r/${summary.number}/replay`}>Replay past rollouts with them</a>.
        </p>
      )}
    </div>
  )
}

/** A lock's reason is the rollout's own sentence, so only its name is repeated. */
function ApplicationState({ app, rollout: { status, summary } }: PageProps<"rollout">): VNode {
  const isOwnLock = app.locks.some(
    ({ rollout, because }) => rollout === summary.number && status.sentence.endsWith(because),
  )
  return (
    <>
      Application: <Badge tone={status.tone} word={status.word} />{" "}
      {!isOwnLock && status.tone !== "ok" && `${status.sentence} `}
    </>
  )
}

const isCommand = (name: string): name is CommandName => name in commands

const isStop = (proposal: string | undefined): boolean => proposal === "halt" || proposal === "rollback"

const verbs: Readonly<Record<string, string>> = { advance: "Advance", halt: "Halt", rollback: "Roll back" }

/** A button is named after its effect, so the one that applies a proposal has the name of the proposed action. */
function labelOf(
  action: string,
  { commit, phase, proposal }: PageProps<"rollout">["rollout"]["summary"],
): { readonly label?: string; readonly target?: string } {
  if (action === "approve" && proposal) return { label: verbs[proposal] ?? proposal, target: commit }
  if (action === "approve" || action === "rollback") return { target: commit }
  if (action !== "resume") return {}
  if (proposal) return { label: `Decline the ${proposal}` }
  return phase === "holding" ? {} : { label: "Dismiss the suspicion" }
}

function Actions({ app, rollout, signedIn }: PageProps<"rollout">): VNode {
  const { summary, digest = "", evidence } = rollout
  const { proposal = "" } = summary
  const lock = app.locks.find((one) => one.rollout === summary.number)
  const applies = summary.phase === "succeeded" ? "rollback" : "approve"
  const primary = proposal
    ? applies
    : summary.phase === "holding" && !rollout.suggested.includes("approve")
      ? "resume"
      : "approve"
  return (
    <div class="inline">
      {lock && !rollout.behind && <UnlockForm app={app.app} lock={lock} />}
      {rollout.suggested.filter(isCommand).map((action) => (
        <CommandForm
          app={app.app}
          command={action === "resume" ? "resume-rollout" : action}
          {...labelOf(action, summary)}
          consequences={rollout.consequences[action]}
          fixed={{
            rollout: String(summary.number),
            ...(action === "approve" && { digest, evidence }),
            ...((action === "approve" || action === "resume") && { proposal }),
          }}
          promptsForName={action === "approve" && rollout.notAuthor === true && typeof signedIn !== "string"}
          primary={!lock && action === primary}
        />
      ))}
    </div>
  )
}
