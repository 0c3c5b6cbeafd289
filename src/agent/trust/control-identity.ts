import type { Clock } from "../../ports/clock.ts"
import { type Authority, type Credentials, life, newKey, openAuthority } from "./authority.ts"
import { controlCredentials } from "./enrollment-server.ts"

/** The authority of a control plane, and the credentials that it shows to servers. */
export type ControlIdentity = {
  readonly authority: Authority
  /** A new object after each renewal. */
  readonly credentials: () => Credentials
  /** Signs new credentials after a third of their lifetime; resolves with whether it did. */
  readonly renewIfDue: () => Promise<boolean>
}

export async function openControlIdentity(
  folder: string,
  clock: Pick<Clock, "now">,
): Promise<ControlIdentity> {
  let issuedAt = clock.now()
  const authority = await openAuthority(folder, issuedAt)
  const pair = newKey()
  let credentials = await controlCredentials(authority, pair, issuedAt)
  return {
    authority,
    credentials: () => credentials,
    async renewIfDue() {
      const now = clock.now()
      if (now <= issuedAt + life / 3) return false
      credentials = await controlCredentials(authority, pair, now)
      issuedAt = now
      return true
    },
  }
}
