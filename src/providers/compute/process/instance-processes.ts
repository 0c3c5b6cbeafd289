import { join } from "node:path"
import { bootId } from "../../../lib/boot-id.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { pids } from "../../../lib/process-table.ts"
import { groupOf, workingFolderOf } from "../machine-inspection.ts"
import { hasHome, type Living, livingAt, startOf } from "../proc.ts"

/** The first process of an instance, which leads its session. */
export type Leader = {
  readonly pid: number
  readonly start: string | undefined
  /** See `pidScope`; absent in records of earlier versions. */
  readonly scope?: string | undefined
}

/** Changes when pids start over: after a reboot, or a restart of the agent's container. */
export const pidScope = (): string => `${bootId()}/${startOf(1)}`

/** The pid alone may belong to another process by now. */
export const isAlive = ({ pid, start }: Leader): boolean => start !== undefined && startOf(pid) === start

/** Finds the processes of an instance, including those that changed their title or detached themselves. */
export class InstanceProcesses {
  readonly #leader: Leader
  readonly #folder: string
  readonly #gid: number | undefined
  /** Start times by pid. A process stays a member after its parent has exited. */
  #members = new Map<number, string | undefined>()
  #ownsSession: boolean

  /**
   * `gid` is the instance's group, which distinguishes its daemons from an operator's shell in its folder.
   */
  constructor(leader: Leader, folder: string, gid?: number) {
    this.#leader = leader
    this.#folder = folder
    this.#gid = gid
    // The kernel does not reuse a pid while a session has it as its id.
    this.#ownsSession = isAlive(leader) || (leader.scope === pidScope() && startOf(leader.pid) === undefined)
  }

  find(candidates: readonly number[] = pids()): readonly number[] {
    const all = candidates.flatMap((pid) => {
      const living = livingAt(pid)
      return living ? [{ pid, ...living }] : []
    })
    this.#ownsSession &&= all.some(({ session }) => session === this.#leader.pid)
    const members = new Map(all.filter((one) => this.#isMember(one)).map(({ pid, start }) => [pid, start]))
    if (isAlive(this.#leader)) members.set(this.#leader.pid, this.#leader.start)
    for (const member of members.keys())
      for (const { pid, parent, start } of all) if (parent === member) members.set(pid, start)
    this.#members = members
    return [...members.keys()]
  }

  /** SIGTERM goes to the process group alone: the application decides when its detached helpers stop. */
  terminate(): void {
    this.find()
    this.#signalGroup("SIGTERM")
  }

  /** Returns whether any process was left to kill. */
  kill(): boolean {
    const members = this.find()
    this.#signalGroup("SIGKILL")
    return members.filter((pid) => send(pid, "SIGKILL")).length > 0
  }

  #signalGroup(signal: NodeJS.Signals): void {
    if (isAlive(this.#leader)) send(-this.#leader.pid, signal)
  }

  #isMember({ pid, session, start }: Living & { readonly pid: number }): boolean {
    if (this.#members.get(pid) === start || hasHome(pid, join(this.#folder, "tmp"))) return true
    const isInSession = this.#ownsSession && session === this.#leader.pid
    if (this.#gid === undefined) return isInSession
    return groupOf(pid) === this.#gid && (isInSession || isWithin(workingFolderOf(pid) ?? "", [this.#folder]))
  }
}

/** A negative pid addresses a process group. False if the process has exited or may not be signalled. */
function send(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return Math.abs(pid) > 1 && process.kill(pid, signal)
  } catch {
    return false
  }
}
