import type { ServerView } from "../../api/contract/views.ts"
import { precedence } from "../../api/views/precedence.ts"
import { program, version } from "../../lib/version.ts"
import type { Diagnosis } from "./diagnosis.ts"

const about = "version"

export const ownVersion: Diagnosis = { about, state: "well", says: `this command is ${program}` }

/** Compares the control plane with the installed command. Before 0.2.0, it reported no version. */
export function controlPlaneVersion(reported = "0.1.0", installed = version): Diagnosis {
  const [running = ""] = reported.split(" ")
  if (running === installed) return { about, state: "well", says: `the control plane runs ${reported}` }
  return {
    about,
    state: "note",
    says: `the control plane runs ${reported}, but this command is ${installed}`,
    next:
      (precedence(running, installed) ?? 0) > 0
        ? `install ${running} on this machine`
        : "restart the control plane on this version; see docs/operate/upgrading.md",
  }
}

/** An outdated router is only a note, because without a supervisor its restart causes downtime. */
export function versionsOnServer(view: ServerView): readonly Diagnosis[] {
  const { server, outdated, routerVersion, routerOutdated } = view
  const ofPart = (
    part: string,
    runs: string | undefined,
    mismatch: typeof outdated,
    state: Diagnosis["state"],
  ) => {
    if (mismatch) return [{ about: part, state, says: `${server}: ${mismatch.says}`, next: mismatch.next }]
    return runs === undefined
      ? []
      : [{ about, state: "well", says: `${server}: the ${part} runs ${runs}` } as const]
  }
  return [
    ...ofPart("agent", view.version, outdated, outdated?.kind === "patch" ? "note" : "problem"),
    ...ofPart("router", routerVersion, routerOutdated, "note"),
  ]
}
