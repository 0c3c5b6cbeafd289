import type { Difference } from "../../../core/state/events.ts"
import { environmentOf, type FoundProcess, type MachineInspection, socketsOf } from "../machine-inspection.ts"
import type { InstanceProcesses } from "./instance-processes.ts"

/** An instance's state once it has settled: ports and variables of its own are no finding. */
export type Settled = {
  readonly listening: readonly string[]
  /** Names of variables, with hashes of their values. */
  readonly environment: Readonly<Record<string, string>>
}

/** An instance with an account of its own. */
export type Running = {
  readonly pid: number
  readonly uid: number
  readonly gid: number
  readonly port: number
  readonly startedAt: number
}

/** The instance's current state, for later comparisons. */
export const settledAs = ({ pid, uid }: Running, found: MachineInspection): Settled => ({
  listening: (found.listening.get(uid) ?? []).map(({ address }) => address).sort(),
  environment: environmentOf(pid),
})

/**
 * Differences of a running instance from its settled state: foreign processes of its user, new ports, changed
 * variables of its first process, and files in shared places.
 */
export class RunningDrift {
  /**
   * Foreign processes of the last poll: a process that is just starting another program appears only once.
   */
  #before: ReadonlySet<number> = new Set()
  /** Whether each new listening socket is drift, by inode, since finding its process is slow. */
  #sockets: ReadonlyMap<string, boolean> = new Map()
  readonly #processes: InstanceProcesses

  constructor(processes: InstanceProcesses) {
    this.#processes = processes
  }

  differences(running: Running, settled: Settled, found: MachineInspection): readonly Difference[] {
    const ports = this.#newPorts(running, settled, found)
    return [
      ...this.#strangers(running, found).map(({ name }) => ({
        path: `process ${name}`,
        what: "added" as const,
      })),
      ...[...new Set(ports)].map((port) => ({ path: `port ${port}`, what: "added" as const })),
      ...environmentSince(settled.environment, environmentOf(running.pid)),
      ...(found.written.get(running.gid) ?? [])
        // Files of an earlier instance with the same group do not count.
        .filter(({ at }) => at >= running.startedAt)
        .map(({ path }) => ({ path, what: "written" as const })),
    ]
  }

  /** A helper, such as a headless browser, may listen on loopback; in the server itself that is a debugger. */
  #newPorts({ pid, uid, gid, port }: Running, settled: Settled, found: MachineInspection): readonly string[] {
    const listening = found.listening.get(uid) ?? []
    const isAssigned = (address: string, offset = 0): boolean => address.endsWith(`:${port + offset}`)
    const added = listening.filter(
      ({ address }) =>
        !settled.listening.includes(address) && !isAssigned(address) && !isAssigned(address, 1),
    )
    if (added.some(({ inode }) => !this.#sockets.has(inode))) {
      const all = (found.processes.get(gid) ?? []).map((one) => ({ ...one, sockets: socketsOf(one.pid) }))
      const serving = all.filter(({ sockets }) =>
        listening.some(({ address, inode }) => isAssigned(address) && sockets.has(inode)),
      )
      const main =
        serving.length === 0
          ? all.filter((one) => one.pid === pid)
          : serving.filter(({ parent }) => !serving.some((one) => one.pid === parent))
      this.#sockets = new Map(
        added.map(({ isLoopback, inode }) => [
          inode,
          (isLoopback ? main : all).some(({ sockets }) => sockets.has(inode)),
        ]),
      )
    }
    return added.filter(({ inode }) => this.#sockets.get(inode)).map(({ address }) => address)
  }

  #strangers({ pid, gid }: Running, found: MachineInspection): readonly FoundProcess[] {
    const all = found.processes.get(gid) ?? []
    const outside = all.filter(({ session }) => session !== pid)
    if (outside.length === 0) return []
    const own = new Set(this.#processes.find(all.map((process) => process.pid)))
    const strangers = outside.filter((process) => !own.has(process.pid))
    const twice = strangers.filter((process) => this.#before.has(process.pid))
    this.#before = new Set(strangers.map((process) => process.pid))
    return twice
  }
}

/**
 * A program may overwrite its environment with a title, and HOME disappears first; then nothing is reported.
 */
function environmentSince(
  then: Settled["environment"],
  current: Settled["environment"],
): readonly Difference[] {
  if (then.HOME === undefined || current.HOME === undefined) return []
  const names = [...new Set([...Object.keys(then), ...Object.keys(current)])].sort()
  return names.flatMap((name): readonly Difference[] => {
    if (then[name] === current[name]) return []
    const what = then[name] === undefined ? "added" : current[name] === undefined ? "removed" : "changed"
    return [{ path: `environment ${name}`, what }]
  })
}
