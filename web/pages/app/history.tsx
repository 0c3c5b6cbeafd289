import type { VNode } from "preact"
import type { ReleaseRow } from "../../../src/api/contract/dashboard.ts"
import type { PageProps } from "../../../src/api/contract/pages.ts"
import { Badge, Card, Rows, Time } from "../../components/basics.tsx"
import { CommandForm } from "../../components/command-form.tsx"

/** The release history of each region, production first. */
export function Releases({ app, releases, now }: PageProps<"app">): VNode {
  const row = (release: ReleaseRow): VNode => (
    <li data-key={release.number}>
      <div class="grow">
        <a class="name" href={`/a/${app.app}/r/${release.number}`}>
          {release.subject || release.commit}
        </a>
        <p>
          <small>
            #{release.number} · <code>{release.commit}</code> · <Time at={release.queuedAt} now={now} />
          </small>
        </p>
      </div>
      {release.restore && (
        <CommandForm
          app={app.app}
          command="rollback-app"
          target={release.commit}
          fixed={{ to: release.commit }}
          consequences={release.restore}
        />
      )}
      {release.phase === "succeeded" ? (
        <Badge tone={release.isLive ? "ok" : "none"} word={release.isLive ? "Live" : "Replaced"} />
      ) : (
        <Badge tone={release.tone} word={release.word} />
      )}
    </li>
  )
  return (
    <div class="columns wide">
      {app.regions
        .toSorted((a, b) => Number(b.production) - Number(a.production))
        .map(({ name }) => {
          const own = releases.filter(({ region }) => region === name)
          // The newest rollback target stays visible, however many releases have failed since.
          const limit = Math.max(4, own.findIndex(({ restore }) => restore) + 1)
          return (
            <Card title={`Releases in ${name}`}>
              {own.length > 0 ? (
                <Rows rows={own.map(row)} limit={limit} />
              ) : (
                <p class="empty">No releases yet.</p>
              )}
            </Card>
          )
        })}
    </div>
  )
}

const stateLabels: Readonly<Record<string, string>> = {
  failed: "Build failed",
  refused: "Invalid",
  blocked: "Quarantined",
}

export function Commits({ app, now }: PageProps<"app">): VNode {
  const rows = app.commits.map(({ commit, subject, author, at, detail, state, tone, job }) => (
    <li data-key={commit}>
      <div class="grow">
        <code>{commit}</code> {subject}{" "}
        <small>
          {author} · <Time at={at} now={now} />
        </small>
        {detail && (
          <p class="multiline">
            <small>{detail}</small>
          </p>
        )}
      </div>
      <Badge tone={tone} word={stateLabels[state] ?? state} />
      {(job || state === "built" || state === "blocked") && (
        <a href={`/a/${app.app}/logs?build=${commit}`} aria-label={`Build log of ${commit}`}>
          Build log
        </a>
      )}
    </li>
  ))
  return (
    <Card title="Commits" aside={<code>{app.branch}</code>}>
      {rows.length > 0 ? (
        <Rows rows={rows} limit={5} />
      ) : (
        <p class="empty">No commits yet. Push one to deploy it.</p>
      )}
    </Card>
  )
}
