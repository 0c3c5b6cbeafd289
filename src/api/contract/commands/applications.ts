import { Type } from "typebox"
import { branchName } from "../../../core/model/branch-name.ts"
import type { Finding } from "../../../core/model/finding.ts"
import { most } from "../../../core/model/most.ts"
import { define } from "../definition.ts"
import { Added, Done, Name, Previewed, Reason, reason, region, strict, Yaml } from "../fields.ts"

export const applicationCommands = {
  "add-app": define({
    method: "post",
    role: "administer",
    path: "/v1/apps",
    summary: "Add the application of a git repository",
    body: Type.Object(
      {
        app: Type.Optional(Name),
        url: Type.String({ minLength: 1, maxLength: 2_000 }),
        branch: Type.Optional(Type.String({ pattern: branchName, description: "the name of a branch" })),
        tags: Type.Optional(
          Type.String({
            pattern: "^[A-Za-z0-9*][A-Za-z0-9*._/-]{0,100}$",
            description: "tags to release instead of a branch, such as v*",
          }),
        ),
        folder: Type.Optional(
          Type.String({
            pattern: "^(?![/.])(?!.*(?:/\\.|//))[^\\u0000-\\u001f\\\\]{1,300}(?<!/)$",
            description: "a folder of the repository, such as services/api",
          }),
        ),
      },
      strict,
    ),
    answer: Added,
    cli: {
      usage: "app add <url>",
      options: {
        app: ["--name <name>", "its name; by default, `app` in its immunity.yaml"],
        branch: ["--branch <branch>", "the branch to follow; by default main, or what a clone checks out"],
        tags: ["--tags <pattern>", "releases tags instead, such as v*: each time the highest version"],
        folder: ["--path <folder>", "its folder, where the repository holds several applications"],
      },
    },
  }),
  preview: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/previews",
    summary: "Show a branch beside an application, with one instance and without its users, for some time",
    body: Type.Object(
      {
        branch: Type.String({ pattern: branchName, description: "the name of a branch" }),
        minutes: Type.Optional(Type.Number({ minimum: 0, maximum: 43_200 })),
      },
      strict,
    ),
    answer: Previewed,
    cli: {
      usage: "preview <app> <branch>",
      options: {
        minutes: ["--for <duration>", "such as 8h; 0m ends it; by default `previews.for`, or 3 days"],
      },
      waits: true,
    },
  }),
  "remove-app": define({
    method: "delete",
    role: "administer",
    path: "/v1/apps/{app}",
    summary: "Remove an application: what it runs is ended and its addresses close; its history stays",
    body: Reason,
    answer: Done,
    order: (_, { reason }) => ({ type: "remove-app", reason }),
    cli: {
      usage: "app remove <app>",
      options: { region: ["--region <name>", "only this region, which immunity.yaml no longer names"] },
      waits: true,
    },
    label: "Remove",
    danger: "ends what runs",
  }),
  "remove-region": define({
    method: "delete",
    role: "administer",
    path: "/v1/apps/{app}/regions/{region}",
    summary: "Remove a region that immunity.yaml no longer names: its address closes, what it runs is ended",
    body: Reason,
    answer: Done,
    order: ({ region }, { reason }) => ({ type: "remove-region", region, reason }),
    consequences: () => [
      "its address closes, and its users reach nobody any more",
      "its instances finish what they answer and are ended",
    ],
  }),
  "pin-policy": define({
    method: "put",
    role: "administer",
    path: "/v1/apps/{app}/policy",
    summary: "Pin gates, autonomy, decisions and locks that a commit cannot loosen",
    body: Type.Object({ yaml: Yaml }, strict),
    cli: { usage: "app policy <app> <yaml>" },
  }),
  pause: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/pause",
    summary: "Pause an application: nothing new advances",
    body: Reason,
    answer: Done,
    order: (_, { reason }) => ({ type: "pause", reason }),
    cli: { usage: "pause <app>", waits: true },
    label: "Pause",
    consequences: () => ["nothing new advances", "going back stays possible"],
  }),
  resume: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/resume",
    summary: "Resume a paused application or, named as papi#7, a rollout that holds",
    body: Reason,
    answer: Done,
    order: (_, { reason }) => ({ type: "resume", rollout: undefined, reason }),
    cli: { usage: "resume <target>", waits: true },
    label: "Resume",
  }),
  deploy: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/deploy",
    summary: "Release a commit; the newest when none is named",
    body: Type.Object(
      {
        commit: Type.Optional(
          Type.String({
            pattern: "^[0-9a-f]{4,64}$",
            description: "the id of a commit, or at least the first four characters of it",
          }),
        ),
        reason: Type.Optional(reason),
        hotfix: Type.Optional(
          Type.Boolean({ description: "what is under way makes way for it, without blame; needs a reason" }),
        ),
      },
      strict,
    ),
    answer: Done,
    order: (_, { commit, reason = "", hotfix = false }) => ({ type: "deploy", commit, reason, hotfix }),
    cli: { usage: "deploy <app> [commit]", defaults: { reason: "chosen by a person" }, waits: true },
  }),
  "release-image": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/images",
    summary: "Release a commit with the image that CI built from it",
    body: Type.Object(
      {
        image: Type.String({
          pattern: "^[a-zA-Z0-9.-]+(:[0-9]{1,5})?(/[a-z0-9]+([._-]+[a-z0-9]+)*)+@sha256:[0-9a-f]{64}$",
          maxLength: 400,
          description: "an image with its host and digest, such as registry.example.com/team/web@sha256:…",
        }),
        commit: Type.String({
          pattern: "^[0-9a-f]{4,64}$",
          description: "the id of a commit, or at least the first four characters of it",
        }),
        reason: Type.Optional(reason),
      },
      strict,
    ),
    answer: Done,
    order: (_, { commit, image, reason = "CI built it" }) => ({
      type: "release-image",
      commit,
      image,
      reason,
    }),
    cli: { usage: "release <app>", defaults: { reason: "CI built it" }, waits: true },
    consequences: () => ["the image climbs from region to region; each region asks as its gate says"],
  }),
  override: define({
    method: "post",
    role: "administer",
    path: "/v1/apps/{app}/override",
    summary: "In an emergency, suspend locks and freezes for a time",
    body: Type.Object(
      {
        reason,
        region,
        minutes: Type.Number({
          exclusiveMinimum: 0,
          maximum: 240,
          description: "how long: 30m, 2h; at most 4h",
        }),
      },
      strict,
    ),
    answer: Done,
    order: (_, { region, minutes, reason }) => ({
      type: "override",
      region,
      duration: minutes * 60_000,
      reason,
    }),
    cli: { usage: "override <app>", options: { minutes: ["--for <duration>"] } },
    label: "Override the locks of",
    danger: "suspends protection",
    consequences: ({ region, minutes }) => [
      `for ${minutes} minutes, locks and freezes${region ? ` of ${region}` : ""} stop nothing; it stands in the journal`,
    ],
  }),
  lock: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/locks",
    summary: "Lock an application or one region: nothing new starts there",
    body: Type.Object({ reason, region }, strict),
    answer: Done,
    order: (_, { region, reason }) => ({ type: "lock", region, reason }),
    cli: { usage: "lock add <app>" },
    consequences: ({ app, region }) => [
      `nothing new starts in ${region ? `${region} of ${app}` : app}; going back stays possible`,
    ],
  }),
  unlock: define({
    method: "post",
    role: "approve",
    path: "/v1/apps/{app}/locks/{id}/release",
    summary: "Release a lock; the newest when none is named",
    body: Type.Object(
      {
        reason,
        preventive: Type.Optional(
          Type.String({ maxLength: 2_000, title: "what", description: "what will prevent it next time" }),
        ),
        finding: Type.Optional(
          Type.Unsafe<Finding>(
            Type.Union(
              ["bad", "false-alarm", "other"].map((one) => Type.Literal(one)),
              { description: "was the release bad? bad, false-alarm or other; metrics learn from it" },
            ),
          ),
        ),
      },
      strict,
    ),
    answer: Done,
    order: ({ id }, { reason, preventive, finding }) => ({
      type: "unlock",
      lock: Number(id),
      reason,
      preventive,
      ...(finding && { finding }),
    }),
    cli: { usage: "lock release <app> [id]" },
    label: "Unlock",
    consequences: () => ["new commits may start again", "a blocked release stays blocked"],
  }),
  configure: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/configuration",
    summary: "Set keys of the runtime configuration, or take them away",
    /** In one region, or in all regions without a value of their own; without a value a key is removed. */
    body: Type.Object(
      {
        changes: Type.Array(
          Type.Object(
            {
              key: Type.String({ minLength: 1, maxLength: 100 }),
              region: Type.Optional(Type.String({ maxLength: 100 })),
              value: Type.Optional(Type.String({ maxLength: most.variable })),
              /** Sealed before it is stored; no answer contains it. */
              secret: Type.Optional(Type.Boolean()),
            },
            strict,
          ),
          { minItems: 1, maxItems: most.changes },
        ),
        reason,
      },
      strict,
    ),
    answer: Done,
    order: ({ app }, { changes, reason }, seal) => ({
      type: "configure",
      reason,
      changes: changes.map(({ key, region, value, secret }) => ({
        key,
        region,
        value:
          value === undefined ? undefined : secret ? { sealed: seal(app, key, value) } : { plain: value },
      })),
    }),
  }),
  "restore-configuration": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/configuration/restore",
    summary: "Set the values of an earlier runtime configuration as a new version",
    body: Type.Object({ version: Type.Integer({ minimum: 0 }), reason }, strict),
    answer: Done,
    order: (_, { version, reason }) => ({ type: "restore-configuration", version, reason }),
    cli: { usage: "config restore <app> <version>" },
  }),
  drill: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/drill",
    summary: "Rebuild a region from images alone beside itself, test it and end it",
    body: Type.Object(
      {
        reason,
        region: Type.Optional(
          Type.String({
            maxLength: 100,
            description: "which; the first one in production when none is named",
          }),
        ),
      },
      strict,
    ),
    answer: Done,
    order: (_, { region, reason }) => ({ type: "drill", region, reason }),
    cli: { usage: "drill <app>", defaults: { reason: "ordered by a person" }, waits: true },
    label: "Drill",
    consequences: () => [
      "as many fresh instances as the region has start beside it; no user is sent to them",
      "its tests run against them, then they are ended",
      "a rollout that starts, or something that fails, ends the drill",
    ],
  }),
  "release-pools": define({
    method: "post",
    role: "approve",
    path: "/v1/apps/{app}/regions/{region}/release-pools",
    summary: "Give up the old pools that a region keeps for a swap back, so that a contract step may begin",
    body: Reason,
    answer: Done,
    order: ({ region }, { reason }) => ({ type: "release-pools", region, reason }),
    cli: {
      usage: "pools release <app>",
      options: { region: ["--region <region>", "the region, or several: prod3,prod4"] },
    },
    label: "Give up the kept pools of",
    danger: "no way back",
    consequences: () => [
      "nobody can be swapped back to them any more; their instances are ended",
      "a contract step that waits for them goes on",
    ],
  }),
  "replace-instance": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/instances/{id}/replace",
    summary: "Replace an instance by a fresh one",
    body: Reason,
    answer: Done,
    order: ({ id }, { reason }) => ({ type: "replace-instance", instance: id, reason }),
    cli: { usage: "replace <app> <id>" },
    consequences: ({ id }) => [`a fresh instance starts beside ${id}, takes its users, and ${id} is ended`],
  }),
}
