import { Type } from "typebox"
import { ConfigurationView } from "./configuration.ts"
import type { Operation } from "./operation.ts"
import { LoggedErrorView, RecordView, ReplayView } from "./record-view.ts"
import { RollbackPlan } from "./rollback-plan.ts"
import {
  AppSummary,
  AppView,
  InstanceView,
  KillSwitchView,
  RolloutView,
  RouteView,
  ServerView,
  TimelineEntry,
} from "./views.ts"

/** All operations that change nothing. */
export const reads = {
  apps: {
    method: "get",
    path: "/v1/apps",
    summary: "All applications, those that need a person first; the next page stands in the Link header",
    answer: Type.Array(AppSummary),
    query: { limit: "how many on a page", after: "where the page before ended", q: "a part of the name" },
  },
  app: { method: "get", path: "/v1/apps/{app}", summary: "One application", answer: AppView },
  instances: {
    method: "get",
    path: "/v1/apps/{app}/servers",
    summary: "Its instances",
    answer: Type.Array(InstanceView),
  },
  routes: {
    method: "get",
    path: "/v1/apps/{app}/routes",
    summary: "How its users are split now",
    answer: Type.Array(RouteView),
  },
  configuration: {
    method: "get",
    path: "/v1/apps/{app}/configuration",
    summary: "Its runtime configuration, without the secrets",
    answer: ConfigurationView,
  },
  "rollback-plan": {
    method: "get",
    path: "/v1/apps/{app}/rollback",
    summary: "The commits and configuration keys that a rollback would change",
    answer: RollbackPlan,
    query: {
      to: "the release; by default, the previous one",
      keepConfig: "true keeps the current configuration",
    },
  },
  record: {
    method: "get",
    path: "/v1/apps/{app}/record",
    summary: "How often its metrics and automatic decisions were right",
    answer: RecordView,
  },
  timeline: {
    method: "get",
    path: "/v1/apps/{app}/timeline",
    summary: "Its events, newest first",
    answer: Type.Array(TimelineEntry),
    query: { limit: "how many; 100 when absent" },
  },
  journal: {
    method: "get",
    path: "/v1/apps/{app}/journal",
    summary: "Every event as it was stored, with its hash, oldest first, one a line",
    type: "application/x-ndjson",
  },
  rollout: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}",
    summary: "One rollout with its timeline",
    answer: RolloutView,
  },
  comparison: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/comparison",
    summary: "The measurements of a stage, line by line as immunity judge --stream reads them",
    query: { stage: "mirroring, shifting or baking; shifting when absent" },
  },
  errors: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/errors",
    summary: "Errors in the logs of a rollout's instances, those that the release before did not log first",
    answer: Type.Array(LoggedErrorView),
  },
  proof: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/proof",
    summary: "The measurements and recorded verdicts of a rollout, for: immunity verify",
  },
  replay: {
    method: "get",
    path: "/v1/apps/{app}/rollouts/{n}/replay",
    summary: "Past rollouts that would have ended otherwise under the immunity.yaml of this one",
    answer: ReplayView,
  },
  comparisons: {
    method: "get",
    path: "/v1/apps/{app}/comparisons",
    summary: "The measurements of all rollouts that are kept, a comparison a line, for: immunity replay",
    type: "application/x-ndjson",
  },
  evidence: { method: "get", path: "/v1/evidence/{hash}", summary: "The evidence of a decision" },
  log: {
    method: "get",
    path: "/v1/logs",
    summary: "A piece of a log",
    query: { job: "of a build or test", instance: "of an instance", from: "the byte to begin at" },
  },
  servers: { method: "get", path: "/v1/servers", summary: "The servers", answer: Type.Array(ServerView) },
  "kill-switch": {
    method: "get",
    path: "/v1/kill-switch",
    summary: "Whether every change is stopped, and by whom",
    answer: KillSwitchView,
  },
  hint: {
    method: "post",
    path: "/webhooks/{app}",
    summary:
      "A forge reports news: the repository is asked at once. A connected forge signs, and gets comments on merge requests",
    token: "none",
    status: 202,
  },
  "pushed-image": {
    method: "post",
    path: "/webhooks/{app}/images",
    summary: "A registry reports an image, which is released when its tag ends with the id of a commit",
    role: "release",
    query: { repository: "with the images of the application, such as registry.example.com/team/web" },
    status: 202,
  },
  events: {
    method: "get",
    path: "/v1/events",
    summary:
      "Everything that happens, from Last-Event-ID or after on; event: reset says that something is missing: read anew",
    answer: TimelineEntry,
    type: "text/event-stream",
    query: { app: "of one application alone", after: "the id that was heard last" },
  },
  health: { method: "get", path: "/healthz", summary: "Whether the control plane works; 503 when not" },
  metrics: {
    method: "get",
    path: "/metrics",
    summary: "Its own metrics, for Prometheus",
    type: "text/plain",
  },
  openapi: { method: "get", path: "/openapi.json", summary: "This document" },
} as const satisfies Readonly<Record<string, Operation>>
