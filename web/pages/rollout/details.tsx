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

export function MigrationTrial({ rollout: { app, migrationTrial } }: PageProps<"rollout">): VNode | null {
  if (!migrationTrial) return null
  const { sentence, job } = migrationTrial
  return (
    <Card title="Migration trial" aside={job && <a href={logUrl(app, job)}>View log</a>}>
      <p>The release command was {sentence}.</p>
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
