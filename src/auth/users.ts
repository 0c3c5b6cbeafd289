import { createHash, createHmac, randomUUID } from "node:crypto"
import { sameText } from "../api/access.ts"
import { GuessLimiter, networkOf } from "../lib/guess-limiter.ts"
import { type SignInProvider, TooManyAttempts, type User, type UserDirectory } from "../ports/users.ts"
import { type Access, type Account, followAccess, type TokenEntry } from "./access-file.ts"
import { groupSession, groupSessionPrefix, userOfGroupSession } from "./group-sessions.ts"
import { providerOf } from "./openid-connect.ts"
import { fits } from "./passwords.ts"

const sessionLasts = 12 * 3_600_000
/** Wrong passwords of one client in a minute, and sign-ins at a time. */
const maxTries = 5
const maxConcurrent = 8

/**
 * Authenticates users from an access file. Sessions are signed, not stored, so they work on every control
 * plane that shares `secret` and the file.
 */
export function userDirectoryIn(file: string, secret: string, now: () => number = Date.now): UserDirectory {
  const access = followAccess(file)
  const tries = new GuessLimiter(maxTries)
  let busy = 0
  const accountOf = (name: string): Account | undefined =>
    access().people.find((account) => account.name === name)
  const sign = ({ name, sessions }: Account, until: number): string =>
    createHmac("sha256", secret)
      .update(JSON.stringify(["session", name, sessions, until]))
      .digest("base64url")

  const begin = (account: Account): string => {
    const until = now() + sessionLasts
    return [Buffer.from(account.name).toString("base64url"), until, sign(account, until)].join(".")
  }
  let provider: { readonly of: Access["provider"]; readonly signsIn: SignInProvider } | undefined

  return {
    known: () => access().people.length > 0 || Boolean(access().provider?.groups?.length),
    isPrivate: () => access().private === true,
    async signIn(name, password, address) {
      if (name.length > 100 || password.length > 1_000) return undefined
      const client = address === undefined ? name : networkOf(address)
      if (!tries.allows(client, now()) || busy >= maxConcurrent)
        throw new TooManyAttempts("too many sign-in attempts; try again in a minute")
      // A repeated password counts again, because each check takes memory and time.
      const attempt = randomUUID()
      tries.count(client, attempt, now())
      busy++
      try {
        const account = accountOf(name)
        // Unknown names take as long as known ones, to prevent user enumeration.
        const fitting = await fits(password, account?.password ?? nobodys)
        if (!account?.password || !fitting) return undefined
        tries.refund(client, attempt)
        return begin(account)
      } finally {
        busy--
      }
    },
    ofSession(session) {
      if (session.startsWith(groupSessionPrefix)) return userOfGroupSession(session, access(), secret, now())
      const [name = "", until = "", signature = ""] = session.split(".")
      const account = accountOf(Buffer.from(name, "base64url").toString())
      const holds = account && Number(until) > now() && sameText(signature, sign(account, Number(until)))
      return holds ? userOf(account) : undefined
    },
    ofToken(token) {
      const hash = hashOfToken(token)
      const entry = access().tokens.find((one) => sameText(one.hash, hash))
      return entry && entry.until > now() ? bearerOf(entry, access()) : undefined
    },
    provider() {
      const { provider: of } = access()
      if (of && provider?.of !== of) provider = { of, signsIn: providerOf(of) }
      return of && provider?.signsIn
    },
    sessionOf(identity) {
      const wanted = identity.email.toLowerCase()
      const [account, another] = access().people.filter(({ addresses }) =>
        addresses.some((one) => one.toLowerCase() === wanted),
      )
      return account && !another
        ? begin(account)
        : groupSession(identity, access(), secret, now() + sessionLasts)
    },
  }
}

/** Fits no password. */
const nobodys = `scrypt:${"A".repeat(22)}:${"A".repeat(43)}`

export const hashOfToken = (token: string): string => createHash("sha256").update(token).digest("base64url")

const userOf = ({ name, addresses, role, apps }: Account): User => ({ name, addresses, role, apps })

/** A service token, or a token that acts for a user. */
function bearerOf(entry: TokenEntry, { people }: Access): User | undefined {
  const { name, role, apps, person } = entry
  if (person === undefined) return { program: true, name, addresses: [], role, apps }
  const account = people.find((one) => one.name === person)
  return account && { ...userOf(account), token: { role, apps } }
}
