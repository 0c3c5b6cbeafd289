import { existsSync, readFileSync, statSync } from "node:fs"
import { type Static, Type } from "typebox"
import { Value } from "typebox/value"
import { roles } from "../core/model/permissions.ts"
import { checkClosed } from "../installation/secret-files.ts"
import { writeAtomically } from "../lib/atomic-file.ts"
import { exit, Stop } from "../lib/exit.ts"

const role = Type.Unsafe<(typeof roles)[number]>(Type.Union(roles.map((name) => Type.Literal(name))))
const rights = { role: Type.Optional(role), apps: Type.Optional(Type.Record(Type.String(), role)) }

const Access = Type.Object({
  people: Type.Array(
    Type.Object({
      name: Type.String(),
      addresses: Type.Array(Type.String()),
      ...rights,
      password: Type.Optional(Type.String()),
      /** Included in every session, so changing it invalidates them all. */
      sessions: Type.String(),
    }),
  ),
  tokens: Type.Array(
    Type.Object({
      name: Type.String(),
      ...rights,
      /** SHA-256 of the token, which is stored nowhere. */
      hash: Type.String(),
      until: Type.Number(),
      /** The token acts on behalf of this user and never exceeds their permissions. */
      person: Type.Optional(Type.String()),
    }),
  ),
  /** Whether read access also requires authentication. */
  private: Type.Optional(Type.Boolean()),
  /** The dashboard's domain; null once it was removed, because the router may still have its route. */
  domain: Type.Optional(Type.Union([Type.String(), Type.Null()])),
  provider: Type.Optional(
    Type.Object({
      issuer: Type.String(),
      clientId: Type.String(),
      clientSecret: Type.String(),
      clientAuth: Type.Optional(Type.Enum(["basic", "post"])),
      /** The Entra ID tenant whose members' sign-in names count as verified. */
      tenant: Type.Optional(Type.String()),
      scopes: Type.Optional(Type.Array(Type.String())),
      groupsClaim: Type.Optional(Type.String()),
      groups: Type.Optional(
        Type.Array(Type.Object({ name: Type.String(), role, app: Type.Optional(Type.String()) })),
      ),
    }),
  ),
})
export type Access = Static<typeof Access>
export type Account = Access["people"][number]
export type GroupRole = NonNullable<NonNullable<Access["provider"]>["groups"]>[number]
export type TokenEntry = Access["tokens"][number]

const nobody: Access = { people: [], tokens: [] }

/** Reads a data folder's users and tokens. Throws if the file is invalid or readable by other users. */
export function readAccess(file: string): Access {
  if (!existsSync(file)) return nobody
  checkClosed(file)
  try {
    return Value.Parse(Access, JSON.parse(readFileSync(file, "utf8")))
  } catch (error) {
    const because = error instanceof Error ? error.message : error
    throw new Stop(
      exit.settings,
      `cannot read users and tokens from ${file}: ${because}. Restore it from a backup`,
    )
  }
}

/** Rereads the file only when it changes, so it is cheap to call on every request. */
export function followAccess(file: string): () => Access {
  let read: { readonly stamp: string; readonly access: Access } | undefined
  return () => {
    const { mtimeMs = 0, ino = 0, size = 0, mode = 0 } = statSync(file, { throwIfNoEntry: false }) ?? {}
    const stamp = [mtimeMs, ino, size, mode].join()
    if (read?.stamp !== stamp) read = { stamp, access: readAccess(file) }
    return read.access
  }
}

export const writeAccess = (file: string, access: Access): Promise<void> =>
  writeAtomically(file, `${JSON.stringify(access, undefined, 2)}\n`)
