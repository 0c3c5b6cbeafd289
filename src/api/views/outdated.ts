import type { ServerView } from "../contract/views.ts"
import { precedence } from "./precedence.ts"

type Seen = { readonly version?: string | undefined; readonly pid?: number | undefined }
type VersionMismatch = NonNullable<ServerView["outdated"]>

/**
 * The difference between an agent's version and this control plane's, with the remedy; undefined when both
 * are equal. `isOwn`: the agent of this machine, which `serve` restarts.
 */
export function outdated(seen: Seen, program: string, isOwn: boolean): VersionMismatch | undefined {
  if (seen.version === program) return undefined
  const process = seen.pid === undefined ? "the agent process" : `only the agent process (kill ${seen.pid})`
  const same = isOwn
    ? `when no build or test is running, stop ${process}. It restarts automatically as ${program}, and the router and instances keep running. ` +
      "To upgrade the router too, run immunity agent stop, then immunity serve; this causes downtime"
    : `when no build or test is running on that server, install ${program}, stop ${process} and start it again; its instances keep running`
  const kind = kindOf(seen.version, program)
  const next = {
    older: same,
    newer: `upgrade this control plane to ${seen.version}; or, if you downgraded it deliberately: ${same}`,
    patch: `no action is needed; to align the versions anyway: ${same}`,
  }
  return {
    kind,
    says: `its agent runs ${seen.version ?? "an unknown version"}, but this control plane runs ${program}`,
    next: next[kind],
  }
}

/** The same for the built-in router, which keeps running through an upgrade of its agent. */
export function routerOutdated(version: string | undefined, program: string): VersionMismatch | undefined {
  const own = partsOf(program)?.version
  if (version === undefined || own === undefined || version === own) return undefined
  const kind = kindOfOrder(precedence(version, own) || undefined)
  const restart = "restart the router on this version; see docs/operate/upgrading.md"
  return {
    kind,
    says: `its router runs ${version}, but this control plane runs ${own}`,
    next: kind === "newer" ? `upgrade this control plane to ${version}, or ${restart}` : restart,
  }
}

/** Compares versions, then Node's versions. An unreadable one counts as older, and so does another commit. */
function kindOf(theirs: string | undefined, ours: string): VersionMismatch["kind"] {
  const [their, our] = [partsOf(theirs), partsOf(ours)]
  if (!their || !our) return "older"
  const order = precedence(their.version, our.version)
  if (order !== 0) return kindOfOrder(order)
  if (areOtherCommits(their.version, our.version)) return "older"
  if (lineOf(their.node) === lineOf(our.node)) return "patch"
  return kindOfOrder(precedence(their.node, our.node))
}

const kindOfOrder = (order: number | undefined): VersionMismatch["kind"] =>
  order === undefined || order < 0 ? "older" : "newer"

function partsOf(program: string | undefined) {
  const [, version, node] = program?.match(/^(\S+) on Node (\S+)$/) ?? []
  return version !== undefined && node !== undefined ? { version, node } : undefined
}

function areOtherCommits(...versions: readonly string[]): boolean {
  const [first, second] = versions.map((version) => version.split("+")[1])
  return first !== undefined && second !== undefined && first !== second
}

/** Major and minor. */
const lineOf = (node: string): string => node.split(".").slice(0, 2).join(".")
