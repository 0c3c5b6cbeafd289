import { builtRelease } from "../model/configuration.ts"
import { testVariables } from "../releases/job-variables.ts"
import type { Application } from "../state/application.ts"
import type { Effect } from "../state/effects.ts"
import { previewName, routeName } from "../state/input.ts"
import { regionPolicy } from "../state/rollout.ts"
import { type KnownHook, knownHooks } from "./hooks.ts"

/** The requests and commands of pending hooks. */
export const hookEffects = (app: Application): readonly Effect[] =>
  knownHooks(app)
    .filter(({ run }) => !run.answer)
    .flatMap((known) => effectOf(app, known))

function effectOf(app: Application, { run, hook, rollout }: KnownHook): readonly Effect[] {
  const { job: id, stage, commit } = run
  const { timeout } = hook
  if ("webhook" in hook) {
    const { subject = "", author = "" } =
      app.commits.find((known) => known.id === commit) ??
      app.releases[rollout?.release ?? builtRelease(commit)] ??
      {}
    const where = rollout ? { region: rollout.region, rollout: rollout.number } : {}
    const question = { id, app: app.app, hook: hook.name, stage, commit, subject, author, ...where }
    return [{ kind: "call-hook", to: hook.webhook, timeout, question }]
  }
  const release = rollout && app.releases[rollout.release]
  if (!rollout || !release) return []
  const { region } = rollout
  const route = stage === "before-traffic" ? previewName(app.app, region) : routeName(app.app, region)
  const server = regionPolicy(rollout).servers[0] ?? "local"
  const { command } = hook
  const { digest } = release
  return [
    {
      kind: "run-job",
      job: {
        kind: "test",
        id,
        server,
        timeout,
        digest,
        command,
        route,
        release: release.id,
        region,
        ...testVariables(release, region),
      },
    },
  ]
}
