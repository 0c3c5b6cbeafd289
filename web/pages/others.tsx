import type { AppView, InstanceView, ServerView, TimelineEntry } from "../../src/api/contract/views.ts"
import { Badge, type Common, Layout, Time } from "../layout.tsx"
import { subjectsOf, withSubjects } from "../subjects.ts"
import { Timeline } from "./rollout.tsx"

/** All events of one application, newest first. */
export function TimelinePage(
  props: Common & { readonly app: AppView; readonly timeline: readonly TimelineEntry[] },
) {
  const subjects = subjectsOf(props.app)
  return (
    <Layout {...props} title={`${props.app.app} timeline`} app={props.app.app}>
      <h1>{withSubjects(props.app.sentence, subjects)}</h1>
      <Timeline entries={props.timeline} subjects={subjects} now={props.now} />
    </Layout>
  )
}

/** The page for an error, with links to other pages. */
export function ProblemPage(
  props: Common & { readonly status: number; readonly detail: string; readonly more: string },
) {
  const { status, detail, more } = props
  return (
    <Layout {...props} title={status === 404 ? "Not found" : "Not possible"}>
      <h1>{detail.slice(0, 1).toUpperCase() + detail.slice(1)}</h1>
      <p>
        {status === 401 && (
          <>
            <a href="/login">Sign in</a>, then give the order again.{" "}
          </>
        )}
        <a href={more}>What this means</a> <a href="/">All applications</a>
      </p>
    </Layout>
  )
}

type Documented = {
  readonly code: string
  readonly status: number
  readonly means: string
  readonly next: string
}

/** All problem codes of the API, with their remedies. */
export function ProblemsPage(props: Common & { readonly problems: readonly Documented[] }) {
  return (
    <Layout {...props} title="Problems">
      <h1>What a refusal means, and what to do next</h1>
      <p>
        Every answer that is not a success carries a code, a sentence about this very case (
        <code>detail</code>), and the address of its place here (<code>type</code>).
      </p>
      {props.problems.map(({ code, status, means, next }) => (
        <section id={code}>
          <h2>
            <code>{code}</code> <span class="quiet">{status}</span>
          </h2>
          <p>{means}</p>
          <p>{next}</p>
        </section>
      ))}
    </Layout>
  )
}

/** All servers with their instances. */
export function Servers(
  props: Common & {
    readonly app: AppView
    readonly instances: readonly InstanceView[]
    readonly servers: readonly ServerView[]
  },
) {
  const subjects = subjectsOf(props.app)
  const touched = props.instances.filter((instance) => instance.modified.length > 0).length
  return (
    <Layout {...props} title={`${props.app.app} servers`} app={props.app.app}>
      <h1>
        {touched > 0
          ? `${touched} instances differ from their artifact`
          : "Every instance is as it was built"}
      </h1>
      <h2>Servers</h2>
      <ul class="cards">
        {props.servers.map((server) => (
          <Server {...server} now={props.now} />
        ))}
      </ul>
      <h2>Instances</h2>
      <ul class="cards">
        {props.instances.map((instance) => (
          <li class="card">
            <h3>{instance.id}</h3>
            <p>
              {instance.state} · {withSubjects(instance.commit, subjects)} ·{" "}
              {instance.process ? `process ${instance.process} in` : `${instance.weight} % of`}{" "}
              {instance.region} · {instance.server}
            </p>
            <p class="quiet">
              {instance.address ?? "no address yet"} · since <Time at={instance.since} now={props.now} />
              {instance.memory !== undefined && ` · ${Math.round(instance.memory / 1024 / 1024)} MB`}
            </p>
            {instance.refusing && (
              <p>The router asks nothing of it: it refuses connections or fails the router's checks</p>
            )}
            {instance.kept && <p>Kept, so that users can be swapped back to it at once</p>}
            {instance.leaving && <p>Leaves: {instance.leaving}</p>}
            {instance.modified.map((path) => (
              <p>✕ {path}</p>
            ))}
          </li>
        ))}
      </ul>
    </Layout>
  )
}

/** One server: whether it answers, its instances, and whether it is drained. */
function Server(props: ServerView & { readonly now: number }) {
  const tone = !props.answers ? "bad" : props.drained ? "wait" : "ok"
  const word = !props.answers ? "does not answer" : props.drained ? "drained" : "answers"
  const runs = props.instances.map(
    ({ app, commit, subject = "", count, ready }) =>
      `${app} ${withSubjects(commit, new Map([[commit, subject]]))}: ${ready} of ${count} ready`,
  )
  return (
    <li class="card">
      <h3>
        {props.server} <Badge tone={tone} word={word} />
      </h3>
      <p>{runs.length > 0 ? runs.join(" · ") : "nothing runs here"}</p>
      <p class="quiet">
        {props.address ?? "the control plane's own machine"}
        {props.version !== undefined && ` · agent ${props.version}`}
        {props.room !== undefined && ` · free: ${props.room}`}
        {!props.routes && " · no router"}
      </p>
      {props.drained && (
        <p>
          Drained by {props.drained.by}, <Time at={props.drained.at} now={props.now} />:{" "}
          {props.drained.because}
        </p>
      )}
      {props.outdated && (
        <p>
          <Badge tone="wait" word="another version" /> {props.outdated.says}. To do: {props.outdated.next}.
        </p>
      )}
      {props.problem && <p>✕ {props.problem}</p>}
    </li>
  )
}

/** The evidence of a decision, as it was stored; its address is its hash. */
export function EvidencePage(props: Common & { readonly hash: string; readonly evidence: unknown }) {
  return (
    <Layout {...props} title="Evidence">
      <h1>Evidence {props.hash.slice(0, 12)}</h1>
      <p>
        The JSON that the decision used; its sha256 is its address.{" "}
        <a href={`/v1/evidence/${props.hash}`}>As JSON</a>
      </p>
      <pre>{JSON.stringify(props.evidence, null, 2)}</pre>
    </Layout>
  )
}
