import { spawnSync } from "node:child_process"
import { existsSync } from "node:fs"
import { basename, dirname } from "node:path"
import { shellQuoted } from "../../../core/model/shell.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line } from "../../../lib/terminal.ts"
import { launcherOf } from "../../../preflight/throwaway/namespace-refusal.ts"
import { findNamespaces } from "../../../preflight/throwaway/namespaces.ts"
import { consent } from "../../consent.ts"

/** The files that let one user create user namespaces. */
export type Permit = { readonly uid: number; readonly launcher: string; readonly profile: string }

function ownPermit(): Permit {
  const uid = process.getuid?.() ?? 0
  const launcher = launcherOf(uid)
  return { uid, launcher, profile: `/etc/apparmor.d/${basename(launcher)}` }
}

/** Lets this user's trials and explorations create namespaces where AppArmor refuses them. */
export async function allowNamespaces(options: { readonly yes?: boolean }): Promise<void> {
  const before = findNamespaces()
  if (!("missing" in before)) return line("This user can create namespaces; nothing was changed.")
  if (before.cause !== "apparmor") throw new Stop(exit.broken, before.missing)
  const permit = ownPermit()
  await consent(options, "allow user namespaces for this user", [
    `${before.because}, so migration trials and explorations cannot run`,
    `sudo installs ${permit.launcher}, which only this user may run, and the profile ${permit.profile}`,
    "any command that this user starts through that script may create them; other users stay restricted",
  ])
  runAsRoot(installScript(permit))
  if ("missing" in findNamespaces())
    throw new Stop(
      exit.broken,
      "the profile is loaded, but namespaces are still refused; look for the reason with: sudo journalctl -k --grep apparmor",
    )
  line(`wrote ${permit.launcher} and ${permit.profile}`)
}

/** Undoes `allowNamespaces`, and returns whether there was anything to undo. */
export function disallowNamespaces(): boolean {
  const permit = ownPermit()
  if (!existsSync(permit.launcher) && !existsSync(permit.profile)) return false
  runAsRoot(removalScript(permit))
  line(`removed ${permit.launcher} and ${permit.profile}`)
  return true
}

/**
 * The profile is attached to a path. With `AppArmorProfile=` in a user's unit, newer kernels would stack it on the
 * restricted one, and every instance would have it.
 */
export function installScript({ uid, launcher, profile }: Permit): string {
  const rules = `abi <abi/4.0>,\n\nprofile ${basename(profile)} ${launcher} flags=(unconfined) {\n  userns,\n}\n`
  const script = shellQuoted(launcher)
  return [
    // A file that cannot be loaded would make AppArmor's service fail at the next boot.
    `printf %s ${shellQuoted(rules)} | apparmor_parser --replace`,
    `umask 022; printf %s ${shellQuoted(rules)} >${shellQuoted(profile)}`,
    `mkdir -p ${shellQuoted(dirname(launcher))}; rm -f ${script}`,
    `umask 077; printf '#!/bin/sh\\nexec "$@"\\n' >${script}; chmod 500 ${script}; chown ${uid} ${script}`,
  ].join("\n")
}

export const removalScript = ({ launcher, profile }: Permit): string =>
  `apparmor_parser --remove ${shellQuoted(profile)} || true\nrm -f ${shellQuoted(launcher)} ${shellQuoted(profile)}`

function runAsRoot(script: string): void {
  if (spawnSync("sudo", ["sh", "-ec", script], { stdio: "inherit" }).status === 0) return
  throw new Stop(
    exit.broken,
    `AppArmor's profile could not be changed with sudo. Ask an administrator to run this as root:\n${script}`,
  )
}
