import { readFileSync } from "node:fs"
import { renderToString } from "preact-render-to-string"
import type { ExplorationReport } from "../src/api/contract/views.ts"
import { WhatChanged } from "./components/what-changed.tsx"
import { capitalize } from "./words.ts"

type Commit = { readonly id: string; readonly subject: string }

export type ComparisonReport = {
  readonly app: string
  readonly base: Commit
  readonly head: Commit
  readonly sentence: string
  readonly report: ExplorationReport
  readonly accepted: readonly string[]
  /** A `data:` URL. */
  readonly imageUrl: (name: string) => string
}

/** The report of `immunity compare`: one file that loads nothing and runs no script. */
export function comparisonReport({
  app,
  base,
  head,
  sentence,
  report,
  accepted,
  imageUrl,
}: ComparisonReport): string {
  const style = ["base", "components", "exploration"]
    .map((name) => readFileSync(new URL(`styles/${name}.css`, import.meta.url), "utf8"))
    .join("\n")
  const commit = (label: string, { id, subject }: Commit) => (
    <p class="muted">
      {label}: <code>{id.slice(0, 7)}</code> {subject}
    </p>
  )
  const tone =
    report.findings.length > accepted.length ? "bad" : report.differences.length > 0 ? "wait" : "none"
  const page = (
    <html lang="en">
      <head>
        <meta charSet="utf-8" />
        <meta
          http-equiv="content-security-policy"
          content="default-src 'none'; style-src 'unsafe-inline'; img-src data:"
        />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <title>{`What changed in ${app} · Immunity`}</title>
        <style dangerouslySetInnerHTML={{ __html: style }} />
      </head>
      <body>
        <main>
          <div>
            <h1>{`What changed in ${app}`}</h1>
            {commit("Before", base)}
            {commit("After", head)}
          </div>
          <p class={`notice ${tone}`}>
            <strong>{capitalize(sentence)}.</strong>
          </p>
          <section class="card">
            <h2>Report</h2>
            <WhatChanged
              report={report}
              imageUrl={imageUrl}
              linksImages={false}
              actionFor={(entry) => (
                <small>
                  {accepted.includes(entry)
                    ? "Accepted: "
                    : "If it is intended, add to accept in immunity.yaml: "}
                  <code>{entry}</code>
                </small>
              )}
            />
          </section>
        </main>
      </body>
    </html>
  )
  return `<!doctype html>${renderToString(page)}`
}
