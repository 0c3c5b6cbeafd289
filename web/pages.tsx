import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import type { VNode } from "preact"
import { renderToString } from "preact-render-to-string"
import type { PageName, PageProps, Pages } from "../src/api/contract/pages.ts"
import { AppPage } from "./pages/app.tsx"
import { AppsPage } from "./pages/apps.tsx"
import { ConfigurationPage } from "./pages/configuration.tsx"
import { EvidencePage } from "./pages/evidence.tsx"
import { LoginPage, SignedInPage } from "./pages/login.tsx"
import { LogsPage } from "./pages/logs.tsx"
import { ProblemPage, ProblemsPage } from "./pages/problems.tsx"
import { RecordPage } from "./pages/record.tsx"
import { ReplayPage } from "./pages/replay.tsx"
import { RolloutPage } from "./pages/rollout.tsx"
import { ServersPage } from "./pages/servers.tsx"
import { SettingsPage } from "./pages/settings.tsx"
import { TimelinePage } from "./pages/timeline.tsx"

const components: { readonly [Name in PageName]: (props: PageProps<Name>) => VNode } = {
  apps: AppsPage,
  app: AppPage,
  rollout: RolloutPage,
  logs: LogsPage,
  configuration: ConfigurationPage,
  settings: SettingsPage,
  record: RecordPage,
  replay: ReplayPage,
  timeline: TimelinePage,
  servers: ServersPage,
  evidence: EvidencePage,
  login: LoginPage,
  "signed-in": SignedInPage,
  problem: ProblemPage,
  problems: ProblemsPage,
}

const own = (path: string): URL => new URL(path, import.meta.url)
const { resolve } = createRequire(import.meta.url)
const scripts = ["live", "local-times", "charts", "chart-scale", "morph"]
const styles = ["base", "components", "pages", "exploration"]

/** Each asset is the concatenation of its files. */
const assets = new Map<string, readonly (string | URL)[]>([
  ["style.css", [resolve("uplot/dist/uPlot.min.css"), ...styles.map((name) => own(`styles/${name}.css`))]],
  ["uplot.js", [resolve("uplot/dist/uPlot.iife.min.js")]],
  ...scripts.map((name) => [`${name}.js`, [own(`live/${name}.js`)]] as const),
])

/** The dashboard. Pages are complete without JavaScript, which adds live updates and interactive charts. */
export const pages: Pages = {
  render: (name, props) => `<!doctype html>${renderToString(components[name](props))}`,
  asset(name) {
    const body = assets
      .get(name)
      ?.map((file) => readFileSync(file, "utf8"))
      .join("\n")
    const type = `text/${name.endsWith(".css") ? "css" : "javascript"}; charset=utf-8`
    return body === undefined ? undefined : { type, body }
  },
}
