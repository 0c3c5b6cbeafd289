import type { VNode } from "preact"
import type { PageProps } from "../../src/api/contract/pages.ts"
import type { InstanceView, ServerView } from "../../src/api/contract/views.ts"
import { Badge, Card, List, logUrl, Rows, Time } from "../components/basics.tsx"
import { Layout } from "../layout.tsx"
import { plural } from "../words.ts"

export function ServersPage(props: PageProps<"servers">): VNode {
  const {
    app: { app },
    instances,
    servers,
    now,
  } = props
  const modified = instances.filter((instance) => instance.modified.length > 0).length
  return (
    <Layout {...props} title={`${app} instances`} app={app} tab="servers">
      <h1>Instances and servers</h1>
      <Card
        title="Instances"
        aside={
          modified > 0 ? (
            <Badge tone="bad" word={plural(modified, "modified instance")} />
          ) : (
            "No drift detected"
          )
        }
      >
        <Rows rows={instances.map((instance) => <Instance {...instance} app={app} now={now} />)} />
      </Card>
      {servers.length > 0 && (
        <Card title="Servers">
          <Rows rows={servers.map((server) => <Server {...server} now={now} />)} />
        </Card>
      )}
    </Layout>
  )
}

function Instance(props: InstanceView & { readonly app: string; readonly now: number }): VNode {
  const { id, state, process, region, memory } = props
  const facts = [
    process ? `${process} in ${region}` : `release has ${props.weight}% of ${region} traffic`,
    props.server,
    props.address,
    memory && `${Math.round(memory / 1024 ** 2)} MB`,
  ]
  const notes = [
    props.refusing && "Receives no requests: it refuses connections or fails the router's health checks",
    props.kept && "On standby for instant rollback",
    props.leaving && `Stopping: ${props.leaving}`,
    ...props.modified.map((change) => `Drift: ${change}`),
  ]
  return (
    <li>
      <div class="grow">
        <strong>{id}</strong> <code>{props.commit}</code>
        <p class="muted">
          {facts.filter(Boolean).join(" · ")} · since <Time at={props.since} now={props.now} />
        </p>
        <List items={notes.filter(Boolean)} />
      </div>
      <Badge tone={state === "ready" ? "ok" : state === "starting" ? "busy" : "bad"} word={state} />
      <a href={logUrl(props.app, id)}>View log</a>
    </li>
  )
}

function Server(props: ServerView & { readonly now: number }): VNode {
  const { drained, outdated, routerOutdated } = props
  const facts = [
    props.address ?? "Control plane's machine",
    props.version && `agent ${props.version}`,
    props.room && `available: ${props.room}`,
    !props.routes && "no router",
  ]
  const notes = [
    ...props.instances.map(({ app, commit, count, ready }) => `${app} ${commit}: ${ready} of ${count} ready`),
    drained && (
      <>
        Drained by {drained.by} at <Time at={drained.at} now={props.now} />: {drained.because}
      </>
    ),
    ...[outdated, routerOutdated].map(
      (mismatch) => mismatch && `Version mismatch: ${mismatch.says}. Next step: ${mismatch.next}.`,
    ),
    props.problem,
  ]
  return (
    <li>
      <div class="grow">
        <strong>{props.server}</strong>
        <p class="muted">{facts.filter(Boolean).join(" · ")}</p>
        <List items={notes.filter(Boolean)} />
      </div>
      {props.answers ? (
        <Badge tone={drained ? "wait" : "ok"} word={drained ? "Drained" : "Reachable"} />
      ) : (
        <Badge tone="bad" word="Unreachable" />
      )}
    </li>
  )
}
