import type { ConfigurationView } from "./configuration.ts"
import type { Changes, Chart, Funnel, LogsView, Progress, ReleaseRow, SignalTable } from "./dashboard.ts"
import type { LoggedErrorView, RecordView, ReplayView, SuggestedMetric } from "./record-view.ts"
import type {
  AppSummary,
  AppView,
  ExplorationDetails,
  InstanceView,
  RolloutView,
  ServerView,
  TimelineEntry,
} from "./views.ts"

/** The data of the layout that all pages share. */
export type Frame = {
  readonly now: number
  /** The user's name, or `true` with the server's token. */
  readonly signedIn: string | boolean
  /** The reasons for the kill switch; empty while it is not set. */
  readonly killed: readonly string[]
  /** The page to return to after signing in. */
  readonly returnTo?: string | undefined
}

/** The data of each page. Routes and components are both checked against it. */
export type PageData = {
  apps: { apps: readonly AppSummary[]; next: string | undefined; q: string; total: number; asking: number }
  app: {
    app: AppView
    /** By region. */
    urls: ReadonlyMap<string, string>
    traffic: { region: string; charts: readonly Chart[] }
    releases: readonly ReleaseRow[]
    /** For an application that another system deploys: the newest analysis, or the requested one. */
    shownAnalysis?: { number: number; signals: SignalTable } | undefined
  }
  rollout: {
    app: AppView
    rollout: RolloutView
    progress: Progress
    signals: SignalTable
    funnel: Funnel | undefined
    suggestedMetrics: readonly SuggestedMetric[]
    changes: Changes
    exploration: ExplorationDetails
    errors: readonly LoggedErrorView[]
    log: { instance: string; lines: readonly string[] } | undefined
    url: string
  }
  logs: { app: string; logs: LogsView }
  configuration: { app: AppView; configuration: ConfigurationView }
  settings: { app: AppView }
  timeline: { app: AppView; timeline: readonly TimelineEntry[] }
  servers: { app: AppView; instances: readonly InstanceView[]; servers: readonly ServerView[] }
  record: { record: RecordView }
  replay: { app: string; n: string; replay: ReplayView }
  evidence: { hash: string; evidence: unknown }
  login: {
    to: string
    hasUsers: boolean
    provider: string | undefined
    acceptsToken: boolean
    problem: string | undefined
  }
  "signed-in": { to: string }
  problem: { status: number; detail: string; more: string }
  problems: { problems: readonly { code: string; status: number; means: string; next: string }[] }
}

export type PageName = keyof PageData
export type PageProps<Name extends PageName> = Frame & Readonly<PageData[Name]>

export type Pages = {
  readonly render: <Name extends PageName>(name: Name, props: PageProps<Name>) => string
  readonly asset: (name: string) => { readonly type: string; readonly body: string } | undefined
}
