import { Type } from "typebox"
import { maxima } from "../../../core/model/maxima.ts"
import { define } from "../definition.ts"
import { Done, reason, strict } from "../fields.ts"

const region = Type.Optional(
  Type.String({ maxLength: 100, description: "one region; by default, all production regions" }),
)

/** Characters of an operator's own maintenance page. */
export const maxPageLength: number = maxima.maintenancePage

/** Commands that act on what is running, without a build. */
export const operationCommands = {
  "rollback-app": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/rollback",
    summary: "Roll back an application to a retained release, or one rollout such as shop#7",
    body: Type.Object(
      {
        reason,
        to: Type.Optional(
          Type.String({
            pattern: "^[0-9a-fA-F]{4,64}(\\.b[0-9]{1,9})?(\\.c[0-9]{1,9})?$",
            title: "release",
            description: "a release such as 7be2d4e or 7be2d4e.c3; by default, the previous code",
          }),
        ),
        keepConfig: Type.Optional(
          Type.Boolean({
            description: "keep all values that are serving, and not only the secrets that were replaced",
          }),
        ),
      },
      strict,
    ),
    response: Done,
    toCommand: (_, body) => ({ type: "rollback-app", ...body }),
    cli: {
      usage: "rollback <target>",
      options: { keepConfig: ["--keep-config"] },
      defaults: { reason: "requested by an operator" },
      waits: true,
    },
    label: "Roll back to",
  }),
  "restore-snapshot": define({
    method: "post",
    role: "administer",
    path: "/v1/apps/{app}/snapshots/{id}/restore",
    summary: "Restore a snapshot of the databases, by default beside the live ones",
    body: Type.Object(
      {
        reason,
        inPlace: Type.Optional(
          Type.Boolean({ description: "replace the live databases, and lose the writes since the snapshot" }),
        ),
      },
      strict,
    ),
    response: Done,
    toCommand: ({ id }, { reason, inPlace = false }) => ({
      type: "restore-snapshot",
      snapshot: id,
      inPlace,
      reason,
    }),
    cli: {
      usage: "snapshot restore <app> <id>",
      options: { inPlace: ["--in-place"] },
      defaults: { reason: "requested by an operator" },
      waits: true,
    },
    consequences: () => [
      "the live databases do not change",
      "a copy of each is created beside it, and stays until you delete it",
    ],
  }),
  scale: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/scale",
    summary: "Change the number of instances without a rollout, such as web=4 worker=2",
    body: Type.Object(
      {
        reason,
        region,
        sizes: Type.Record(Type.String(), Type.Number(), {
          minProperties: 1,
          maxProperties: 21,
        }),
      },
      strict,
    ),
    response: Done,
    toCommand: (_, body) => ({ type: "scale", ...body }),
    cli: { usage: "scale <app> <sizes...>", defaults: { reason: "requested by an operator" }, waits: true },
    consequences: () => [
      "instances of the current release start or drain immediately",
      "the size applies to later releases too, until a commit changes that size in immunity.yaml",
    ],
    label: "Scale",
  }),
  "start-maintenance": define({
    method: "put",
    role: "release",
    path: "/v1/apps/{app}/maintenance",
    summary: "Respond to every request with a 503 maintenance page",
    body: Type.Object(
      {
        reason,
        region,
        message: Type.Optional(
          Type.String({
            maxLength: 300,
            title: "text",
            description: "the text on the page, up to 300 characters",
          }),
        ),
        page: Type.Optional(
          Type.String({
            minLength: 1,
            maxLength: maxPageLength,
            description: "HTML to serve instead of the standard page; its scripts and forms are disabled",
          }),
        ),
        keyHash: Type.Optional(
          Type.String({
            pattern: "^[0-9a-f]{64}$",
            description:
              "the SHA-256, in hexadecimal, of a random key; /.immunity/maintenance/KEY lets a browser through",
          }),
        ),
        stop: Type.Optional(
          Type.Boolean({ description: "also stop the instances, workers and scheduled commands" }),
        ),
      },
      strict,
    ),
    response: Done,
    toCommand: (_, body) => ({ type: "start-maintenance", ...body }),
    cli: {
      usage: "maintenance on <app>",
      options: {
        page: ["--page <file>", "an HTML file to serve instead of the standard page"],
        stop: ["--stop"],
        keyHash: ["--bypass", "print a secret link that lets a browser reach the application"],
      },
      defaults: { reason: "requested by an operator" },
    },
    consequences: ({ region, stop }) => [
      `every request to ${region ?? "production"} gets a 503 page; instances and workers ${stop ? "stop, while services keep running" : "keep running"}`,
      stop
        ? "releases wait until maintenance ends; a rollback takes effect without starting instances"
        : "releases and migrations can start, but their analysis waits until maintenance ends",
    ],
    label: "Start maintenance",
    danger: "takes the region offline",
  }),
  "end-maintenance": define({
    method: "delete",
    role: "release",
    path: "/v1/apps/{app}/maintenance",
    summary: "Send requests to the application again",
    body: Type.Object(
      {
        reason,
        region: Type.Optional(Type.String({ maxLength: 100, description: "one region; by default, all" })),
      },
      strict,
    ),
    response: Done,
    toCommand: (_, body) => ({ type: "end-maintenance", ...body }),
    cli: { usage: "maintenance off <app>", defaults: { reason: "requested by an operator" } },
    consequences: () => ["requests reach the application again"],
    label: "End maintenance",
  }),
}
