import type { VNode } from "preact"
import type { PageProps } from "../../src/api/contract/pages.ts"
import type { AppView } from "../../src/api/contract/views.ts"
import { Badge, Card, List, logUrl, Time } from "../components/basics.tsx"
import { Charts } from "../components/chart.tsx"
import { CommandForm, UnlockForm } from "../components/command-form.tsx"
import { Layout } from "../layout.tsx"
import { subjectsOf, withSubjects } from "../subjects.ts"
import { Analyses } from "./app/analyses.tsx"
import { Commits, Releases } from "./app/history.tsx"
import { Pipeline } from "./app/pipeline.tsx"
import { Services } from "./app/services.tsx"

export function AppPage(props: PageProps<"app">): VNode {
  const { app, now } = props
  const [newest] = app.commits
  const waiting = app.rollouts.find(({ asks }) => asks)
  return (
    <Layout {...props} title={app.app} app={app.app} tab="" refreshSeconds={30}>
      <div class="heading">
        <div class="grow">
          <h1>
            {app.app} <Badge tone={app.tone} word={app.word} />
          </h1>
          <p>{withSubjects(app.sentence, subjectsOf(app))}</p>
          <small>{app.todo}</small>
          {app.preview && (
            <p class="muted">
              A preview of the branch {app.branch} of <a href={`/a/${app.preview.of}`}>{app.preview.of}</a>.
              It expires at <Time at={app.preview.until} now={now} />.
            </p>
          )}
        </div>
        <div class="inline">
          {newest?.job && (
            <a class="button" href={logUrl(app.app, newest.job)}>
              View build log
            </a>
          )}
          {waiting && (
            <a class="button primary" href={`/a/${app.app}/r/${waiting.number}`}>
              Review {waiting.proposal ? `the proposed ${waiting.proposal}` : waiting.commit}
            </a>
          )}
          {app.external?.canRollBack && <CommandForm app={app.app} command="rollback-analysis" primary />}
          {app.regions.some(({ reachable }) => reachable) && (
            <CommandForm app={app.app} command="close-pools" />
          )}
          {app.resume && !app.removed && (
            <CommandForm app={app.app} command="resume" consequences={app.resume} primary />
          )}
        </div>
      </div>
      {app.removed?.endedAt === undefined ? (
        <>
          <Notices app={app} now={now} />
          {app.external ? (
            <Analyses {...props} external={app.external} />
          ) : (
            <>
              <Pipeline {...props} />
              <Traffic {...props} />
              <Services {...props} />
              <Releases {...props} />
              <Commits {...props} />
            </>
          )}
        </>
      ) : (
        <a href={`/a/${app.app}/timeline`}>View its history</a>
      )}
    </Layout>
  )
}

function Notices({ app, now }: { readonly app: AppView; readonly now: number }): VNode {
  const { warnings = [], locks, drill } = app
  const describe = ({ part, problem }: AppView["problems"][number]): string => `${part}: ${problem}`
  const problems = app.problems.filter(({ informational }) => !informational).map(describe)
  const delays = app.problems.filter(({ informational }) => informational).map(describe)
  return (
    <>
      {problems.length > 0 && (
        <section class="notice bad">
          <h2>Problems</h2>
          <List items={problems} />
        </section>
      )}
      {delays.length > 0 && (
        <section class="notice busy">
          <h2>In progress</h2>
          <List items={delays} />
        </section>
      )}
      {warnings.length > 0 && (
        <section class="notice wait">
          <h2>Warnings</h2>
          <List items={warnings} />
        </section>
      )}
      {locks.map((lock) => (
        <section class="notice bad spread">
          <div class="grow">
            <h2>Deployments are locked ({lock.scope})</h2>
            <p>
              Locked by {lock.by} at <Time at={lock.at} now={now} />
              {app.sentence.includes(lock.because) ? "" : `: ${lock.because}`}
            </p>
          </div>
          {lock.rollout !== undefined && (
            <a class="button" href={`/a/${app.app}/r/${lock.rollout}`}>
              Investigate
            </a>
          )}
          {app.behind === undefined && <UnlockForm app={app.app} lock={lock} />}
        </section>
      ))}
      {app.rollback && <p class="notice">Rollback: {app.rollback.sentence}.</p>}
      {app.backup && <p class="notice">Backup: {app.backup.sentence}.</p>}
      {drill && <p class="notice busy">{drill.sentence}.</p>}
    </>
  )
}

function Traffic({ app, traffic }: PageProps<"app">): VNode {
  const regions = app.regions.map(({ name }) => (
    <a
      class="chip"
      href={`/a/${app.app}?region=${name}`}
      aria-current={name === traffic.region ? "true" : undefined}
    >
      {name}
    </a>
  ))
  return (
    <Card title="Traffic in the last 24 hours" aside={regions}>
      {traffic.charts.length > 0 ? (
        <Charts charts={traffic.charts} />
      ) : (
        <p class="empty">
          No requests were recorded. Charts appear shortly after the region receives traffic.
        </p>
      )}
    </Card>
  )
}
