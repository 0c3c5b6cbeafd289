import type { AppName } from "../core/model/ids.ts"
import type { Clock } from "../ports/clock.ts"
import type { Dependencies } from "./dependencies.ts"
import type { Engine } from "./engine.ts"
import { CachedProjection } from "./journal/cached-projection.ts"

type Senders = Pick<Dependencies, "hooks" | "notifier">

/**
 * Any request to a rollback hook may roll its application back, so another application's hooks and notifications
 * cannot name it. `engine` is first called when something is sent.
 */
export function reservingRollbackHooks(
  { hooks, notifier }: Senders,
  engine: () => Engine,
  clock: Clock,
): Senders {
  let registered: CachedProjection<string | undefined> | undefined
  const check = async (to: string, app: AppName): Promise<void> => {
    registered ??= new CachedProjection(engine(), clock, ({ external }) => external?.rollbackHook)
    const owners = (await registered.all()).filter(({ value }) => value === to)
    if (owners.length > 0 && !owners.some((owner) => owner.app === app))
      throw new Error(
        `the webhook ${to} is the rollback hook of another application, so ${app} may not call it; use another webhook, or store its URL under a second name with immunity webhook set`,
      )
  }
  return {
    hooks: { call: (to, call, signal) => check(to, call.app).then(() => hooks.call(to, call, signal)) },
    notifier: {
      send: (notice, signal) => check(notice.to, notice.app).then(() => notifier.send(notice, signal)),
    },
  }
}
