import { layoutOf } from "../model/build-root.ts"
import { originOf } from "../model/origin.ts"
import type { Policy } from "../model/policy.ts"
import type { Application } from "../state/application.ts"
import type { JobOfKind } from "../state/effects.ts"
import { buildVariables } from "./job-variables.ts"

type Particulars = Pick<
  JobOfKind<"build">,
  "id" | "server" | "commit" | "image" | "hotfix" | "fresh" | "recovers"
>

export function buildJob(app: Application, { build }: Policy, particulars: Particulars): JobOfKind<"build"> {
  const { command, output, timeout, dockerfile, target, images } = build
  const commit = app.commits.find(({ id }) => id === particulars.commit)
  const folder = layoutOf(app.source.folder, build.root)?.folder
  return {
    kind: "build",
    ...particulars,
    timeout,
    origin: commit && originOf(app.source.url, commit.at),
    ...(folder && { folder }),
    ...(app.rebuild && { cacheSince: app.rebuild.job }),
    ...(dockerfile === undefined ? {} : { dockerfile }),
    ...(target === undefined ? {} : { target }),
    ...(images && { images }),
    command,
    output,
    // Policies from earlier versions have no network setting for builds.
    network: build.network ?? "none",
    ...(build.static === undefined ? {} : { static: build.static }),
    ...buildVariables(build, app.configuration),
  }
}
