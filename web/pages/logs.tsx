import type { VNode } from "preact"
import type { LogSource } from "../../src/api/contract/dashboard.ts"
import type { PageProps } from "../../src/api/contract/pages.ts"
import { Card, logUrl } from "../components/basics.tsx"
import { Layout } from "../layout.tsx"
import { plural } from "../words.ts"

const groups: Readonly<Record<LogSource["kind"], string>> = {
  instance: "Instances",
  service: "Services",
  build: "Builds",
  test: "Tests",
  release: "Release commands",
}

export function LogsPage(props: PageProps<"logs">): VNode {
  const { app, logs } = props
  return (
    <Layout {...props} title={`${app} logs`} app={app} tab="logs" refreshSeconds={2}>
      <h1>Logs</h1>
      {logs.selected ? (
        <div class="logs">
          <Viewer {...props} source={logs.selected} />
          <Sources {...props} />
        </div>
      ) : (
        <p class="card empty">No logs yet. They appear when the first build starts.</p>
      )}
    </Layout>
  )
}

function Viewer({
  logs: { q, lines, matches },
  source,
}: PageProps<"logs"> & { readonly source: LogSource }): VNode {
  const search = (
    <form class="search" method="get">
      <input type="hidden" name="source" value={source.id} />
      <input
        type="search"
        name="q"
        value={q}
        maxLength={200}
        aria-label="Search this log"
        placeholder="Search this log"
      />
      <button type="submit">Search</button>
    </form>
  )
  return (
    <Card title={source.commit ? `${source.label} · ${source.commit}` : source.label} aside={search}>
      {lines.length > 0 ? (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll the log
        <section class="terminal" aria-label="Log output" tabIndex={0}>
          <pre>{lines.join("\n")}</pre>
        </section>
      ) : (
        <p class="empty">
          {q ? `No lines contain “${q}”.` : "This log is empty, has expired, or is on an unreachable server."}
        </p>
      )}
      <small>
        {matches > lines.length && `Newest ${lines.length} of `}
        {plural(matches, q ? "matching line" : "line")} in the last megabyte. For the full log, run{" "}
        <code>immunity logs {source.id}</code>
      </small>
    </Card>
  )
}

const Sources = ({ app, logs: { sources, selected } }: PageProps<"logs">): VNode => (
  <nav class="stack sources" aria-label="Logs">
    {Object.entries(groups).map(([kind, title]) => {
      const links = sources
        .filter((source) => source.kind === kind)
        .map(({ id, label, commit }) => (
          <a class="spread" href={logUrl(app, id)} aria-current={id === selected?.id ? "true" : undefined}>
            {label} {commit && <code class="muted">{commit}</code>}
          </a>
        ))
      return (
        links.length > 0 && (
          <div>
            <h2>{title}</h2>
            {links}
          </div>
        )
      )
    })}
  </nav>
)
