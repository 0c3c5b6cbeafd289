import type { Permissions } from "../core/model/permissions.ts"

export type User = Permissions & {
  /** A service account, which cannot pass a gate that requires an identified approver. */
  readonly program?: true
  /** The roles of the token that acts for this user. An action needs both these and the user's own. */
  readonly token?: Permissions
  readonly name: string
  /** Email addresses, including those used in commits. */
  readonly addresses: readonly string[]
}

/** A server's user accounts and their authentication. */
export interface UserDirectory {
  /** If false, the server's token authorizes all commands, and actor names are not verified. */
  known(): boolean
  /** If true, reading also requires authentication. */
  isPrivate(): boolean
  /**
   * Creates a session; undefined if the credentials are wrong. Throws `TooManyAttempts`, which are counted per
   * `address`, or per name where the client's address is unknown.
   */
  signIn(name: string, password: string, address?: string): Promise<string | undefined>
  ofSession(session: string): User | undefined
  ofToken(token: string): User | undefined
  provider(): SignInProvider | undefined
  /** Creates a session; undefined if neither a user nor a mapped group matches. */
  sessionOf(identity: Identity): string | undefined
}

/** The verified email address and the groups that an identity provider reports. */
export type Identity = { readonly email: string; readonly groups: readonly string[] }

/** A provider of OpenID Connect. */
export interface SignInProvider {
  /** Its host. */
  readonly name: string
  /** The sign-in URL, which redirects to `back`, and the state that the browser keeps meanwhile. */
  begin(back: string): Promise<{ readonly url: string; readonly memory: string }>
  /** Throws if the response contains no verified email address. */
  finish(response: string, memory: string): Promise<Identity>
}

/** There were too many wrong passwords, or too many sign in at once. */
export class TooManyAttempts extends Error {}
