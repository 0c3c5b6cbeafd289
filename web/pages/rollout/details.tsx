import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card, List, logUrl, Rows } from "../../components/basics.tsx"
import { CommandForm } from "../../components/command-form.tsx"
import { capitalize, plural } from "../../words.ts"

export function Migration({
  rollout: { app, summary, behind, migration },
}: PageProps<"rollout">): VNode | null {
  if (!migration) return null
  const forms = (behind ? [] : migration.waitsForKept).map((region) => (
    <CommandForm
      app={app}
      command="release-pools"
      target={region}
      fixed={{ region, rollout: String(summary.number) }}
    />
  ))
  return (
    <Card title={`${capitalize(migration.kind)} migration`} aside={forms}>
      <p>{migration.window}.</p>
      <List items={[...migration.paths.map((path) => <code>{path}</code>), ...migration.shared]} />
      {migration.noWayBack && <p>Instant rollback is not possible: {migration.noWayBack}.</p>}
    </Card>
  )
}

const changeBadges = {
  proven: { tone: "bad", word: "Changed" },
  suspected: { tone: "wait", word: "Suspected" },
  accepted: { tone: "none", word: "Accepted" },
} as const

export function ResponseChanges({
  rollout: { app, summary, behind, answers },
}: PageProps<"rollout">): VNode | null {
  if (!answers) return null
  const formFor = (paths: string) => ({
    app,
    fixed: { rollout: String(summary.number), paths },
    given: { commit: summary.commit },
  })
  const rows = answers.paths.map(({ endpoint, path, entry, state, because }) => (
    <li>
      <div class="grow">
        <code>
          {endpoint} {path}
        </code>
        <p>
          <small>{because}</small>
        </p>
      </div>
      <Badge {...changeBadges[state]} />
      {state !== "accepted" && !behind && <CommandForm command="accept-answers" {...formFor(entry ?? "")} />}
    </li>
  ))
  return (
    <Card
      title="Changed behaviour"
      aside={answers.compared > 0 && `${plural(answers.compared, "request")} compared`}
    >
      {rows.length > 0 ? <Rows rows={rows} limit={5} /> : <p class="muted">No differences were found.</p>}
      {answers.accepted.length > 0 && (
        <div class="spread">
          <p class="grow">
            Accepted for {summary.commit}: {answers.accepted.join(", ")}
          </p>
          {!behind &&
            answers.withdrawable.map((path) => (
              <CommandForm command="withdraw-answers" target={path} {...formFor(path)} />
            ))}
        </div>
      )}
    </Card>
  )
}

export function Checks({
  rollout: { app, tests, releaseCommand, hooks },
}: PageProps<"rollout">): VNode | null {
  const jobs = [...(releaseCommand ? [{ ...releaseCommand, name: "Release command" }] : []), ...tests]
  const rows = [
    ...jobs.map(({ name, job, passed, because }) => (
      <li>
        <span class="grow">{because ?? name}</span>
        {passed === undefined ? (
          <Badge tone="busy" word="Running" />
        ) : (
          <Badge tone={passed ? "ok" : "bad"} word={passed ? "Passed" : "Failed"} />
        )}
        <a href={logUrl(app, job)}>View log</a>
      </li>
    )),
    ...hooks.map((result) => <li>{result}</li>),
  ]
  return rows.length === 0 ? null : (
    <Card title="Tests and hooks">
      <Rows rows={rows} />
    </Card>
  )
}

export function Details({ rollout, log }: PageProps<"rollout">): VNode {
  const { summary, look: evaluation, foresight, bound, cost, configuration } = rollout
  const decision = evaluation?.decision
  const facts: Readonly<Record<string, readonly string[]>> = {
    "Last decision": decision
      ? [`${decision.action} (rule ${decision.rule}, ${decision.autonomy}): ${decision.because}`]
      : [],
    Sensitivity: foresight,
    "Harm budget": bound ? [bound] : [],
    Strategy: [`${summary.strategy}, attempt ${summary.attempt}`],
    Cost: [
      `${cost.minutes} extra instance minutes; ${plural(cost.extra, "extra instance")} running`,
      ...cost.says,
    ],
    Configuration: [`Version ${configuration.version}`, ...configuration.changes],
    Artifact: rollout.digest ? [rollout.digest] : [],
  }
  return (
    <details class="card more">
      <summary>Statistics, cost and latest log lines</summary>
      <dl class="facts">
        {Object.entries(facts).map(
          ([label, lines]) =>
            lines.length > 0 && (
              <>
                <dt>{label}</dt>
                <dd class="multiline">{lines.join("\n")}</dd>
              </>
            ),
        )}
      </dl>
      {log && <pre>{log.lines.join("\n")}</pre>}
    </details>
  )
}
