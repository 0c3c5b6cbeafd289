import { randomBytes } from "node:crypto"
import { type Access, type Account, readAccess, writeAccess } from "../../../auth/access-file.ts"
import { type Permissions, type Role, roles } from "../../../core/model/permissions.ts"
import { identifyApp, presentAppName } from "../../../installation/app-names.ts"
import { foldersIn } from "../../../installation/folders.ts"
import { exit, Stop } from "../../../lib/exit.ts"

export type Where = { readonly dir: string }
export type AccessOptions = Where & { readonly role?: string; readonly app?: readonly string[] }

export const line = (text: string): void => void process.stdout.write(`${text}\n`)
export const randomText = (): string => randomBytes(24).toString("base64url")

const fileIn = ({ dir }: Where): string => foldersIn(dir).access

export const accessIn = (where: Where): Access => readAccess(fileIn(where))

export const change = (where: Where, to: (access: Access) => Access): Promise<void> =>
  writeAccess(fileIn(where), to(accessIn(where)))

export const accountOf = ({ people }: Access, name: string): Account | undefined =>
  people.find((account) => account.name === name)

export const others = <T extends { readonly name: string }>(all: readonly T[], name: string): T[] =>
  all.filter((one) => one.name !== name)

export function unknown(kind: string, name: string, command: string): never {
  throw new Stop(exit.usage, `${kind} "${name}" was not found; see: immunity ${command} list`)
}

/** Adds a role, for the named applications or as the default. */
export function withRole(
  before: Permissions,
  { role, app, dir }: AccessOptions,
): { role?: Role; apps?: Record<string, Role> } {
  const { role: general, apps = {} } = before
  const kept = { ...(general && { role: general }), apps: { ...apps } as Record<string, Role> }
  if (role === undefined) return kept
  const given = roles.find((one) => one === role)
  if (!given) throw new Stop(exit.usage, `--role must be ${roles.join(", or ")}, not "${role}"`)
  if (!app) return { ...kept, role: given }
  for (const name of app)
    if (!/^[a-z][a-z0-9-]{0,39}$/.test(name))
      throw new Stop(
        exit.usage,
        `--app ${name} is not a valid application name; use a letter followed by letters, digits and -`,
      )
  return {
    ...kept,
    apps: { ...kept.apps, ...Object.fromEntries(app.map((name) => [identifyApp(dir, name), given])) },
  }
}

export const inWords = ({ role, apps = {} }: Permissions, { dir }: Where): string =>
  [role, ...Object.entries(apps).map(([app, own]) => `${own} ${presentAppName(dir, app)}`)]
    .filter(Boolean)
    .join(", ")
