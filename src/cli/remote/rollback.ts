import type { RollbackPlan } from "../../api/contract/rollback-plan.ts"
import type { AppView } from "../../api/contract/views.ts"
import { exit } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { send } from "./declared.ts"
import { type ActionOptions, followRollout, timeoutOf, until } from "./follow.ts"
import { client } from "./target.ts"

export type RollbackOptions = ActionOptions & { readonly to?: string; readonly keepConfig?: boolean }

export async function rollbackApp(app: string, options: RollbackOptions): Promise<void> {
  const limit = timeoutOf(options.timeout)
  const { to, keepConfig, reason } = options
  const query = new URLSearchParams({
    ...(to === undefined ? {} : { to }),
    keepConfig: String(keepConfig === true),
  })
  const plan = await client(options).get<RollbackPlan>(
    `/v1/apps/${encodeURIComponent(app)}/rollback?${query}`,
  )
  await consent(options, `rollback ${app}${plan.release ? ` to ${plan.release}` : ""}`, plan.consequences)
  // The command names what was confirmed, because "previous" may have changed meanwhile.
  const done =
    plan.rollout === undefined
      ? await send(options, "rollback-app", {
          app,
          to: to ?? plan.to ?? plan.release,
          keepConfig,
          reason,
        })
      : await send(options, "rollback", { app, n: plan.rollout, reason })
  if (options.detach) return print(options, done, () => line("accepted"))
  if (plan.rollout !== undefined) return followRollout(options, app, plan.rollout, "rollback", limit)
  await followRestore(options, app, limit)
}

/** Waits until the regions that are being rolled back serve their target, or have failed to. */
export async function followRestore(options: ActionOptions, app: string, limit: number): Promise<void> {
  const read = (): Promise<AppView> => client(options).get<AppView>(`/v1/apps/${app}`)
  let view = await read()
  const targets = new Map(
    view.regions.flatMap(({ name, restoring }) => (restoring ? [[name, restoring] as const] : [])),
  )
  const isOver = (): boolean => view.regions.every(({ name, restoring }) => !targets.has(name) || !restoring)
  let reported = ""
  await until(limit, `the rollback of ${app}`, async () => {
    view = await read()
    if (!options.json && !isOver() && view.sentence !== reported) line(view.sentence)
    reported = view.sentence
    return isOver()
  })
  const failed = view.regions.filter(
    ({ name, serving, last }) =>
      targets.has(name) && (serving?.commit !== targets.get(name) || last?.phase === "rollback-failed"),
  )
  print(options, view, () => {
    for (const { name, active, last } of failed) {
      // Without a rollout of its target, the rollback has not begun.
      const attempt = active ?? (last?.phase === "succeeded" ? undefined : last)
      line(`${name} has not been rolled back${attempt ? `: ${attempt.sentence}` : "."}`, "bad")
    }
    for (const { name, serving } of view.regions) if (serving) line(`${name} is serving ${serving.commit}.`)
    line(view.todo)
  })
  process.exitCode = !isOver() ? exit.running : failed.length > 0 ? exit.badEnd : exit.ok
}
