import type { VNode } from "preact"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card, logUrl, Rows, Time } from "../../components/basics.tsx"
import { plural } from "../../words.ts"

export function Changes({ changes: { commits, files, keys }, rollout }: PageProps<"rollout">): VNode {
  const names = (all: readonly string[]) =>
    all.length === 0 ? "No changes" : all.map((name) => <code class="tag">{name}</code>)
  const rows = commits.map(({ commit, subject, author }) => (
    <li>
      <span>
        <code>{commit}</code> {subject} <small>{author}</small>
      </span>
    </li>
  ))
  return (
    <Card title={rollout.from ? `Changes since ${rollout.from.commit}` : "Changes"}>
      <dl class="facts">
        <dt>Commits</dt>
        <dd>{rows.length > 0 ? <Rows rows={rows} limit={4} /> : "No new commits"}</dd>
        <dt>Files</dt>
        <dd>
          {files
            ? names(files.paths)
            : rollout.from
              ? "Not available"
              : "No previous release to compare with"}
          {files && files.omitted > 0 && ` and ${files.omitted} more`}
        </dd>
        <dt>Configuration</dt>
        <dd>{names(keys)}</dd>
      </dl>
    </Card>
  )
}

/** A timestamp without a time zone is shown as it was logged. */
const isInstant = (text: string): boolean =>
  /(Z|[+-]\d\d:?\d\d)$/.test(text) && !Number.isNaN(Date.parse(text))

export function LoggedErrors({ errors, log, rollout, now }: PageProps<"rollout">): VNode {
  const rows = errors.map(({ message, at, path, count, isNew }) => (
    <li>
      <div class="grow">
        <code>{message}</code>
        <p>
          <small>
            {plural(count, "time")}
            {path && ` · ${path}`}
            {at && " · "}
            {at && isInstant(at) ? <Time at={Date.parse(at)} now={now} /> : at}
          </small>
        </p>
      </div>
      <Badge tone={isNew ? "bad" : "none"} word={isNew ? "New error" : "Also in baseline"} />
    </li>
  ))
  return (
    <Card
      title="Errors in the logs"
      aside={log && <a href={logUrl(rollout.app, log.instance)}>Open the instance log</a>}
    >
      {rows.length > 0 ? (
        <Rows rows={rows} limit={3} />
      ) : (
        <p class="muted">No errors were found in the available logs.</p>
      )}
    </Card>
  )
}
