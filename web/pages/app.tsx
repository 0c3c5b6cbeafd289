import type { AppView, RegionView, RolloutSummary } from "../../src/api/contract/views.ts"
import { Badge, type Common, Layout, Order, Time } from "../layout.tsx"
import { type Subjects, subjectsOf, withSubjects } from "../subjects.ts"
import { left, phaseWord } from "../words.ts"
import { Pipeline } from "./pipeline.tsx"

const wasItBad = {
  field: "finding",
  asks: "Was the release bad? Its metrics learn from the answer.",
  answers: {
    bad: "It was bad",
    "false-alarm": "It was a false alarm",
    other: "Something else was the cause",
  },
}

const howLong = {
  field: "minutes",
  asks: "For how long?",
  answers: { "30": "30 minutes", "60": "1 hour", "240": "4 hours" },
  required: true,
}

/** The overview of an application: its state in a sentence, then its pipeline, then what happened. */
export function App(props: Common & { readonly app: AppView }) {
  const { app, now } = props
  if (app.removed?.endedAt !== undefined) return <Removed {...props} />
  const subjects = subjectsOf(app)
  return (
    <Layout {...props} title={app.app} app={app.app}>
      <section class={`hero ${app.tone}`}>
        <h1>
          <Badge tone={app.tone} word={app.word} /> {withSubjects(app.sentence, subjects)}
        </h1>
        <p>{withSubjects(app.todo, subjects)}</p>
      </section>
      {app.preview && (
        <p>
          A preview of the branch {app.branch} of <a href={`/a/${app.preview.of}`}>{app.preview.of}</a>,
          removed at <Time at={app.preview.until} now={now} />
        </p>
      )}
      <Pipeline app={app.app} stages={app.pipeline} />
      {app.problems.length > 0 && (
        <section class="notice" aria-label="Problems">
          <h2>What is wrong right now</h2>
          <ul>
            {app.problems.map(({ part, problem }) => (
              <li>
                <strong>{part}</strong>: {problem}
              </li>
            ))}
          </ul>
        </section>
      )}
      {app.warnings !== undefined && app.warnings.length > 0 && (
        <section class="notice" aria-label="Warnings">
          <h2>Warnings</h2>
          <ul>
            {app.warnings.map((warning) => (
              <li>{warning}</li>
            ))}
          </ul>
        </section>
      )}
      {app.locks.map((lock) => (
        <section class="notice">
          <h2>
            Locked: {lock.scope}, by {lock.by}, <Time at={lock.at} now={now} />
          </h2>
          <p>{withSubjects(lock.because, subjects)}</p>
          {lock.rollout !== undefined && (
            <p>
              <a href={`/a/${app.app}/r/${lock.rollout}`}>Why? Rollout {lock.rollout}</a>
            </p>
          )}
          {app.behind === undefined && (
            <Order
              app={app.app}
              command="unlock"
              fields={{ lock: String(lock.id) }}
              {...(lock.rollout === undefined ? {} : { choice: wasItBad })}
            />
          )}
        </section>
      ))}
      {app.drill && (
        <p>
          <Badge tone="busy" word="drill" /> {app.drill.sentence}.
        </p>
      )}
      <h2>Rollouts</h2>
      <Rollouts app={app.app} rollouts={app.rollouts} subjects={subjects} now={now} />
      <h2>Commits</h2>
      <table>
        <thead>
          <tr>
            <th scope="col">Commit</th>
            <th scope="col">Subject</th>
            <th scope="col">State</th>
          </tr>
        </thead>
        <tbody>
          {app.commits.map((commit) => (
            <tr>
              <td>
                <code>{commit.commit}</code>
              </td>
              <td>
                {commit.subject} <span class="quiet">{commit.author}</span>
                {commit.detail && <pre>{commit.detail}</pre>}
              </td>
              <td>
                <Badge tone={commit.tone} word={commit.state} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <h2>Regions</h2>
      <ol class="regions">
        {app.regions.map((region) => (
          <Region app={app} region={region} now={now} />
        ))}
      </ol>
      {app.cost && <p class="quiet">{app.cost}</p>}
      {app.removed ? null : <Steer app={app} />}
    </Layout>
  )
}

/** Commands for the whole application: pause, resume, override and remove. */
function Steer({ app }: { readonly app: AppView }) {
  const { consequences, refused } = app.removal
  return (
    <>
      {app.resume ? (
        <Order app={app.app} command="resume" consequences={app.resume} />
      ) : (
        <Order app={app.app} command="pause" />
      )}
      {app.behind === undefined && (
        <Order
          app={app.app}
          command="override"
          of={app.app}
          consequences={["until then, its locks and freezes stop nothing", "it stands in the journal"]}
          choice={howLong}
        />
      )}
      {refused === undefined ? (
        <Order app={app.app} command="remove-app" of={app.app} consequences={consequences} />
      ) : (
        <p class="quiet">It cannot be removed now: {refused}.</p>
      )}
    </>
  )
}

/** A removed application, of which only the history is left. */
function Removed(props: Common & { readonly app: AppView }) {
  const { app } = props
  return (
    <Layout {...props} title={app.app} app={app.app}>
      <section class="hero none">
        <h1>
          <Badge tone={app.tone} word={app.word} /> {app.sentence}
        </h1>
        <p>{app.todo}</p>
      </section>
      <p>
        <a href={`/a/${app.app}/timeline`}>What happened to it</a>
      </p>
    </Layout>
  )
}

function Region({
  app,
  region,
  now,
}: {
  readonly app: AppView
  readonly region: RegionView
  readonly now: number
}) {
  const { active, serving } = region
  return (
    <li class="card">
      <h3>
        {region.name} {region.production && <span class="quiet">users</span>}
      </h3>
      {serving?.blocked !== undefined && (
        <p>
          <Badge tone="bad" word="blocked" /> {serving.blocked}
        </p>
      )}
      {!serving && <p class={active && active.weight > 0 ? "" : "quiet"}>{withoutStable(active)}</p>}
      {region.strength && (
        <p class={region.strength.attention ? "" : "quiet"}>
          {region.strength.attention && <Badge tone="bad" word="not at full strength" />}{" "}
          {region.strength.sentence}
          {region.strength.nextAt !== undefined &&
            ` · the next planned failure ${region.strength.nextAt > now ? `in ${left(region.strength.nextAt, now)}` : "when nothing rolls"}`}
        </p>
      )}
      {region.drill && (
        <p class={region.drill.state === "failed" ? "" : "quiet"}>
          {region.drill.state === "failed" && <Badge tone="bad" word="drill failed" />}{" "}
          {region.drill.sentence} (<Time at={region.drill.at} now={now} />)
        </p>
      )}
      {serving && app.behind === undefined && (
        <Order app={app.app} command="drill" of={region.name} fields={{ region: region.name }} />
      )}
      {region.treatment && <p class="quiet">{region.treatment}</p>}
      <p class="quiet">
        {placesOf(region).join(" · ")}
        {region.gate && " · gate"}
        {region.mirror && ` · copies ${region.mirror}`}
      </p>
    </li>
  )
}

const placesOf = ({ listen, hosts = [] }: RegionView): readonly string[] =>
  hosts.length > 0 && !listen.includes(":") ? hosts : [...hosts, listen]

/**
 * Before its first successful release, a region has no stable one; any serving instances belong to that
 * release.
 */
const withoutStable = (active: RolloutSummary | undefined): string =>
  active && active.weight > 0
    ? `${active.commit} serves its users: the first release here, still watched, with none to go back to.`
    : "Nothing serves here yet."

function Rollouts(props: {
  readonly app: string
  readonly rollouts: readonly RolloutSummary[]
  readonly subjects: Subjects
  readonly now: number
}) {
  if (props.rollouts.length === 0) return <p class="quiet">No rollout yet.</p>
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Rollout</th>
          <th scope="col">What</th>
          <th scope="col">State</th>
        </tr>
      </thead>
      <tbody>
        {props.rollouts.map((rollout) => (
          <tr>
            <td>
              <a href={`/a/${props.app}/r/${rollout.number}`}>#{rollout.number}</a>
            </td>
            <td>
              {withSubjects(rollout.sentence, props.subjects)}{" "}
              <span class="quiet">
                <Time at={rollout.queuedAt} now={props.now} />
              </span>
            </td>
            <td>
              <Badge tone={rollout.tone} word={phaseWord(rollout)} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
