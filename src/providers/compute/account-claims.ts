import { createHash } from "node:crypto"
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync } from "node:fs"
import { join, resolve } from "node:path"

const machineClaims = "/run/immunity-accounts"

/**
 * Reserves a user ID among all agents of this machine for as long as `folder` exists. False if another folder has it.
 * A claim is written before the others are read, so two agents may both give way, but never both succeed.
 */
export function claimAccount(id: number, folder: string, claims: string = machineClaims): boolean {
  const place = join(claims, String(id))
  const own = createHash("sha256").update(resolve(folder)).digest("hex")
  try {
    mkdirSync(place, { recursive: true, mode: 0o700 })
    symlinkSync(resolve(folder), join(place, own))
  } catch (error) {
    // With a read-only /run, as in a container, only the IDs of running processes are avoided.
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") return true
  }
  const others = readdirSync(place).filter((name) => name !== own)
  const isTaken = others.some((name) => existsSync(join(place, name)))
  for (const name of isTaken ? [own] : others) rmSync(join(place, name), { force: true })
  return !isTaken
}
