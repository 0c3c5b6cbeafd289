import { readFileSync } from "node:fs"
import { join } from "node:path"

/** Why this process cannot isolate a release. `fix` is an instruction. */
export type Refusal = {
  readonly cause: "system" | "program" | "sysctl" | "seccomp" | "apparmor" | "other"
  readonly because: string
  readonly fix: string
}

/** The script to which `immunity service allow-namespaces` attaches a user's AppArmor profile. */
export const launcherOf = (uid: number): string => `/usr/local/libexec/immunity-namespaces-${uid}`

const allowInUnit = "remove RestrictNamespaces= and SystemCallFilter= from the agent's unit"
const outsideContainer = "in a container, use a container engine or install Immunity on the machine itself"
const asRoot = "run the agent as root, as sudo immunity service install does"

/** The likeliest reason why a user's attempt to create namespaces has failed, from the kernel's settings. */
export function explainRefusal(uid: number, proc: string = "/proc"): Refusal {
  const read = (path: string): string | undefined => {
    try {
      return readFileSync(join(proc, path), "utf8").trim()
    } catch {
      return undefined
    }
  }
  const setting = (name: string): string | undefined => read(`sys/${name.replace(".", "/")}`)
  // Root needs no user namespace, so these settings do not restrict it.
  const off = Object.entries(uid === 0 ? {} : switches).find(([name]) => setting(name) === "0")
  if (off)
    return {
      cause: "sysctl",
      because: `user namespaces are turned off on this machine (${off[0]} is 0)`,
      fix: `${asRoot}, or allow them for every user with ${off.join("=")} in /etc/sysctl.d`,
    }
  if (/^Seccomp:\s*2$/m.test(read("self/status") ?? ""))
    return {
      cause: "seccomp",
      because: "a system call filter keeps this process from creating namespaces",
      fix: `${allowInUnit}; ${outsideContainer}`,
    }
  if (uid !== 0 && setting("kernel.apparmor_restrict_unprivileged_userns") === "1")
    return {
      cause: "apparmor",
      because: "AppArmor restricts user namespaces on this machine",
      fix: "as the user that runs Immunity, allow them with: immunity service allow-namespaces",
    }
  return {
    cause: "other",
    because: "this process may not create namespaces, or mount /proc in them",
    fix: `${uid === 0 ? "give the agent CAP_SYS_ADMIN and CAP_NET_ADMIN" : asRoot}; ${outsideContainer}`,
  }
}

/** The settings that turn user namespaces off for a whole machine, with a value that turns them on. */
const switches: Readonly<Record<string, number>> = {
  "user.max_user_namespaces": 15_000,
  "kernel.unprivileged_userns_clone": 1,
}
