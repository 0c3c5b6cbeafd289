import type { Clock } from "../../ports/clock.ts"
import { type Authority, type Credentials, life, newKey, openAuthority } from "./authority.ts"
import { controlPlaneCredentials } from "./enrollment-server.ts"

/** The authority of a control plane, and the credentials that it shows to servers. */
export type ControlPlaneIdentity = {
  readonly authority: Authority
  /** A new object after each renewal. */
  readonly credentials: () => Credentials
  /** Signs new credentials after a third of their lifetime; resolves with whether it did. */
  readonly renewIfDue: () => Promise<boolean>
}

export async function openControlPlaneIdentity(
  folder: string,
  clock: Pick<Clock, "now">,
): Promise<ControlPlaneIdentity> {
  let issuedAt = clock.now()
  const authority = await openAuthority(folder, issuedAt)
  const pair = newKey()
  let credentials = await controlPlaneCredentials(authority, pair, issuedAt)
  return {
    authority,
    credentials: () => credentials,
    async renewIfDue() {
      const now = clock.now()
      if (now <= issuedAt + life / 3) return false
      credentials = await controlPlaneCredentials(authority, pair, now)
      issuedAt = now
      return true
    },
  }
}
