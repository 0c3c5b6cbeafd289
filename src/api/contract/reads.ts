import { Type } from "typebox"
import { ConfigurationView } from "./configuration.ts"
import type { Operation } from "./operation.ts"
import { LoggedErrorView, RecordView, ReplayView } from "./record-view.ts"
import { RollbackPlan } from "./rollback-plan.ts"
import {
  AppSummary,
  AppView,
  ExplorationDetails,
  InstanceView,
  KillSwitchView,
  RolloutView,
  RouteView,
  ScheduleHistory,
  ServerView,
  SnapshotsView,
  TimelineEntry,
} from "./views.ts"

/** All operations that change nothing. */
export const reads = {
  apps: {
    method: "get",
    path: "/v1/apps",
    summary:
      "List applications, starting with those that need attention; the Link header points to the next page",
    response: Type.Array(AppSummary),
    query: {
      limit: "the page size",
      after: "the cursor from the previous page",
      q: "filter by a substring of the name",
    },
  },
  app: { method: "get", path: "/v1/apps/{app}", summary: "Get an application", response: AppView },
  instances: {
    method: "get",
    path: "/v1/apps/{app}/servers",
    summary: "List an application's instances",
    response: Type.Array(InstanceView),
  },
  routes: {
    method: "get",
    path: "/v1/apps/{app}/routes",
    summary: "Get an application's current traffic weights",
    response: Type.Array(RouteView),
  },
  configuration: {
    method: "get",
    path: "/v1/apps/{app}/configuration",
    summary: "Get an application's runtime configuration, without secret values",
    response: ConfigurationView,
  },
  "rollback-plan": {
    method: "get",
    path: "/v1/apps/{app}/rollback",
    summary: "The commits and configuration keys that a rollback would change",
    response: RollbackPlan,
    query: {
      to: "the release; by default, the previous one",
      keepConfig: "true keeps the current configuration",
    },
  },
  record: {
    method: "get",
    path: "/v1/apps/{app}/record",
    summary: "Get the accuracy of an application's metrics and automatic decisions",
    response: RecordView,
  },
  schedules: {
    method: "get",
    path: "/v1/apps/{app}/schedules",
    summary: "List an application's scheduled commands with their latest runs",
    response: Type.Array(ScheduleHistory),
  },
  snapshots: {
    method: "get",
    path: "/v1/apps/{app}/snapshots",
    summary: "List the snapshots of an application's databases, newest first, and the latest restore",
    response: SnapshotsView,
  },
  timeline: {
    method: "get",
    path: "/v1/apps/{app}/timeline",
    summary: "List an application's events, newest first",
    response: Type.Array(TimelineEntry),
    query: { limit: "the maximum number of events; by default, 100" },
  },
  journal: {
    method: "get",
    path: "/v1/apps/{app}/journal",
    summary: "Export the audit log: one event per line with its hash, oldest first",
    type: "application/x-ndjson",
  },
  rollout: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}",
    summary: "Get a rollout and its timeline",
    response: RolloutView,
  },
  comparison: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/comparison",
    summary: "Export a stage's measurements in the input format of immunity judge --stream",
    query: { stage: "mirroring, shifting (the default), baking or watching" },
  },
  errors: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/errors",
    summary: "List the errors that a rollout's instances logged, new errors first",
    response: Type.Array(LoggedErrorView),
  },
  exploration: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/exploration",
    summary: "Get the report of the exploration of a rollout's release",
    response: ExplorationDetails,
  },
  screenshot: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/screenshot",
    summary: "Get a screenshot of an exploration",
    query: { name: "a name from the report, such as 12-after.jpg; one that ends in .png is a PNG image" },
    type: "image/jpeg",
  },
  proof: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/proof",
    summary: "Export a rollout's measurements and verdicts for immunity verify",
  },
  replay: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/replay",
    summary: "List past rollouts whose outcome would differ under this rollout's immunity.yaml",
    response: ReplayView,
  },
  comparisons: {
    method: "get",
    path: "/v1/apps/{app}/comparisons",
    summary: "Export all retained measurements for immunity replay, one comparison per line",
    type: "application/x-ndjson",
  },
  evidence: { method: "get", path: "/v1/evidence/{hash}", summary: "Get the evidence for a decision" },
  log: {
    method: "get",
    path: "/v1/logs",
    summary: "Read part of a log",
    query: {
      job: "the ID of a build or test job",
      instance: "the ID of an instance",
      from: "the byte offset to start at",
    },
  },
  "access-log": {
    method: "get",
    path: "/v1/apps/{app}/access-log",
    summary: "Read part of an application's access log, from all of its routers",
    query: { from: "the value of next in the previous response; by default, the oldest line" },
  },
  servers: { method: "get", path: "/v1/servers", summary: "List servers", response: Type.Array(ServerView) },
  "kill-switch": {
    method: "get",
    path: "/v1/kill-switch",
    summary: "Get the state of the kill switch",
    response: KillSwitchView,
  },
  hint: {
    method: "post",
    path: "/webhooks/{app}",
    summary:
      "Git host webhook: polls the repository immediately. A connected host must sign its requests, and receives merge request comments",
    token: "none",
    status: 202,
  },
  "pushed-image": {
    method: "post",
    path: "/webhooks/{app}/images",
    summary: "Registry webhook: deploys a pushed image if its tag ends with a commit hash",
    role: "release",
    query: { repository: "the application's image repository, such as registry.example.com/team/web" },
    status: 202,
  },
  events: {
    method: "get",
    path: "/v1/events",
    summary:
      "Stream events, resuming from Last-Event-ID or `after`. A reset event means that events were missed: reload your state",
    response: TimelineEntry,
    type: "text/event-stream",
    query: {
      app: "only events of this application",
      after: "the ID of the last event received",
      as: "`message` gives all events that name, for the onmessage handler of an EventSource",
    },
  },
  health: {
    method: "get",
    path: "/healthz",
    summary: "Get the control plane's health and version; responds with 503 if it is unhealthy",
  },
  metrics: {
    method: "get",
    path: "/metrics",
    summary: "Get the control plane's metrics in Prometheus format",
    type: "text/plain",
  },
  openapi: { method: "get", path: "/openapi.json", summary: "Get this OpenAPI document" },
} as const satisfies Readonly<Record<string, Operation>>
