import type { VNode } from "preact"
import type { PageProps } from "../../src/api/contract/pages.ts"
import type { AppSummary, PipelineRegionView } from "../../src/api/contract/views.ts"
import { Badge, toneIcons } from "../components/basics.tsx"
import { Layout } from "../layout.tsx"
import { plural } from "../words.ts"

/** All applications, starting with those that need attention. */
export function AppsPage(props: PageProps<"apps">): VNode {
  const { apps, asking, next, q, total } = props
  if (total === 0 && q === "")
    return (
      <Layout {...props} title="Applications">
        <GettingStarted />
      </Layout>
    )
  return (
    <Layout {...props} title="Applications">
      <div class="spread">
        <div>
          <h1>Applications</h1>
          <p class="muted">
            {asking > 0
              ? `${asking} of ${total} ${asking === 1 ? "needs" : "need"} attention.`
              : `${plural(total, "application")}. No action is needed.`}
          </p>
        </div>
        <form class="search" method="get" action="/">
          <input
            type="search"
            name="q"
            value={q}
            maxLength={40}
            aria-label="Application name"
            placeholder="Application name"
          />
          <button type="submit">Search</button>
        </form>
      </div>
      {total === 0 ? (
        <p class="card empty">
          No application matches “{q}”. <a href="/">Show all</a>
        </p>
      ) : (
        <ul class="card rows apps">
          {apps.map((app) => (
            <AppRow app={app} />
          ))}
        </ul>
      )}
      {next !== undefined && (
        <a href={`/?${new URLSearchParams({ ...(q ? { q } : {}), after: next })}`} rel="next">
          Next page
        </a>
      )}
    </Layout>
  )
}

const AppRow = ({ app }: { readonly app: AppSummary }): VNode => (
  <li data-key={app.app}>
    <a class="name" href={`/a/${app.app}`}>
      {app.app}
    </a>
    <span>
      <Badge tone={app.tone} word={app.word} />
    </span>
    <div>
      <p class="muted clamp" title={app.sentence}>
        {app.sentence}
      </p>
      <small class="clamp" title={app.todo}>
        {app.todo}
      </small>
    </div>
    <ol class="stages inline" aria-label={`Pipeline of ${app.app}`}>
      {app.pipeline.map((stage) => (
        <RegionSummary app={app.app} stage={stage} />
      ))}
    </ol>
  </li>
)

function RegionSummary({ app, stage }: { readonly app: string; readonly stage: PipelineRegionView }): VNode {
  // Trouble with the traffic of a region matters more than a rollout to it.
  const { tone, word } = stage.tone === "bad" ? stage : (stage.rollout ?? stage)
  const rollout = stage.rollout ?? stage.serving
  return (
    <li>
      <a class={`chip ${tone}`} href={`/a/${app}${rollout ? `/r/${rollout.number}` : ""}`}>
        <span aria-hidden="true">{toneIcons[tone]}</span> {stage.region}
        <span class={tone === "ok" ? "hidden" : undefined}>: {word}</span>
      </a>
    </li>
  )
}

const GettingStarted = (): VNode => (
  <section class="card narrow">
    <h1>Deploy your first application</h1>
    <p class="muted">
      Immunity builds each commit, shifts traffic to it step by step, and rolls it back if it is worse than
      the previous release.
    </p>
    <ol class="stack">
      <li>
        1. In your Git repository, generate a pipeline:<pre>immunity init</pre>
      </li>
      <li>
        2. Commit it:<pre>{'git add immunity.yaml\ngit commit -m "Deploy with Immunity"'}</pre>
      </li>
      <li>
        3. Add the application:<pre>immunity app add .</pre>
      </li>
    </ol>
    <p class="muted">
      To watch an automatic rollback first, run <code>immunity demo</code>.
    </p>
  </section>
)
