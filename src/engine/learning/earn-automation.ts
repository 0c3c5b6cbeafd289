import { actionRecords } from "../../core/learning/automation.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Dependencies } from "../dependencies.ts"
import type { Engine } from "../engine.ts"
import type { Histories } from "./histories.ts"

const every = 60_000

/** Grants and withdraws automation by its record, where the policy says `earned: automatic`. */
export async function earnAutomation(
  engine: Pick<Engine, "appsEarningAutomation" | "state" | "submit">,
  histories: Pick<Histories, "of" | "similarTo">,
  { clock, log }: { readonly clock: Pick<Clock, "sleep">; readonly log: Pick<Dependencies["log"], "warn"> },
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await clock.sleep(every, signal)
    if (signal.aborted) return
    for (const name of engine.appsEarningAutomation()) {
      await review(name, engine, histories).catch((error: unknown) =>
        log.warn(
          { app: name, part: "automation" },
          `could not review earned automation; retrying in 1m: ${errorText(error)}`,
        ),
      )
    }
  }
}

async function review(
  name: string,
  engine: Pick<Engine, "state" | "submit">,
  histories: Pick<Histories, "of" | "similarTo">,
): Promise<void> {
  const app = engine.state(name)
  if (!app) return
  const records = actionRecords(app, await histories.of(name), await histories.similarTo(app))
  for (const { action, advice, agreed, disagreed } of records) {
    if (advice === "wait") continue
    const reason = `operators agreed with ${action} in ${agreed} of ${agreed + disagreed} cases`
    const type = advice === "grant" ? "grant-automation" : "withdraw-automation"
    await engine.submit(
      name,
      { type, action, reason },
      "immunity",
      `${name}/${type}-${action}-${agreed}-${disagreed}`,
    )
  }
}
