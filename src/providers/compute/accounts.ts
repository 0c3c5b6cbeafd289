import { spawnSync } from "node:child_process"
import { realpathSync } from "node:fs"
import { shellPath } from "../../core/model/shell.ts"
import { closedAbove } from "../../lib/closed-folders.ts"
import { claimAccount } from "./account-claims.ts"
import { idsInUse } from "./machine-inspection.ts"

/** Distributions agree that ids from 60578 to 61183 are unassigned. */
const first = 60_600
const count = 500

/** The group is unique to the instance. So is the user, unless the instance shares its region's data folders. */
export type Account = { readonly uid: number; readonly gid: number }

/** `warning`: the agent is root but cannot switch users, with the fix. */
export type Isolation = { readonly hasAccounts: boolean; readonly warning?: string }

/** Whether instances below `folder` can run as separate users, so that they cannot signal, trace or read others. */
export function isolationIn(folder: string): Isolation {
  if (process.getuid?.() !== 0) return { hasAccounts: false }
  const [file = "", ...args] = become({ uid: first, gid: first })
  const check = "fs.accessSync(process.argv[1], fs.constants.X_OK)"
  const { status, error } = spawnSync(file, [...args, process.execPath, "-e", check, folder], {
    timeout: 10_000,
    stdio: "ignore",
    env: {},
  })
  if (status === 0) return { hasAccounts: true }
  const closed = [...new Set([folder, process.execPath].flatMap((path) => closedAbove(realpathSync(path))))]
  const cause =
    (error as NodeJS.ErrnoException | undefined)?.code === "ENOENT"
      ? "setpriv is not installed. Install util-linux"
      : closed.length > 0
        ? `other users cannot enter ${closed.join(", ")}. Run \`chmod o+x ${closed.map(shellPath).join(" ")}\``
        : "setpriv could not run Node as another user. Give the agent CAP_SETUID, CAP_SETGID and CAP_SETPCAP"
  return {
    hasAccounts: false,
    warning: `Instances run as root because ${cause}, then restart the agent and deploy again.`,
  }
}

export const isInstanceAccount = (id: number): boolean => id >= first && id < first + count

// Agents on one machine start at different ids.
let next = process.pid % count

/** Reserves an id for the instance in `home`: one that is not in `taken`, and that no process or other agent has. */
export function freeAccountId(taken: ReadonlySet<number>, home: string): number {
  const present = idsInUse()
  for (let tries = 0; tries < count; tries++) {
    const uid = first + (next++ % count)
    if (!taken.has(uid) && !present.has(uid) && claimAccount(uid, home)) return uid
  }
  throw new Error(
    `all ${count} user IDs for instances are in use on this server; stop some instances or add a server`,
  )
}

/** The command prefix that switches to an account for good. */
export const become = ({ uid, gid }: Account): readonly string[] => [
  "setpriv",
  `--reuid=${uid}`,
  `--regid=${gid}`,
  uid === gid ? "--clear-groups" : `--groups=${uid}`,
  "--no-new-privs",
  "--bounding-set=-all",
]
