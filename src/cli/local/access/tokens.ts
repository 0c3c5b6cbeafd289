import { hashOfToken } from "../../../auth/users.ts"
import { roles } from "../../../core/model/permissions.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import {
  type AccessOptions,
  accessIn,
  accountOf,
  change,
  inWords,
  line,
  others,
  randomText,
  unknown,
  type Where,
  withRole,
} from "./editing.ts"

export type NewToken = AccessOptions & { readonly until: number; readonly user?: string }

/** Prints a new token, which is stored nowhere. */
export async function createToken(name: string, options: NewToken): Promise<void> {
  const access = accessIn(options)
  if (!/^[a-z][a-z0-9-]{0,39}$/.test(name))
    throw new Stop(
      exit.usage,
      `"${name}" is not a valid token name; use a lowercase letter followed by lowercase letters, digits and -`,
    )
  if (access.tokens.some((token) => token.name === name))
    throw new Stop(
      exit.usage,
      `token ${name} already exists; choose another name, or run: immunity token remove ${name}`,
    )
  if (options.user !== undefined && !accountOf(access, options.user)) unknown("person", options.user, "user")
  if (options.user === undefined && options.role === undefined)
    throw new Stop(exit.usage, `specify the token's permissions with --role (${roles.join(", ")}) or --user`)
  const token = `imm_${randomText()}`
  const rights = withRole({}, { ...options, role: options.role ?? "administer" })
  const user = options.user === undefined ? {} : { person: options.user }
  const entry = { name, ...rights, ...user, hash: hashOfToken(token), until: options.until }
  await change(options, ({ tokens, ...rest }) => ({ ...rest, tokens: [...tokens, entry] }))
  line(token)
}

export async function removeToken(name: string, options: Where): Promise<void> {
  if (!accessIn(options).tokens.some((token) => token.name === name)) unknown("token", name, "token")
  await change(options, (access) => ({ ...access, tokens: others(access.tokens, name) }))
}

export function listTokens(options: Where): void {
  const { tokens } = accessIn(options)
  for (const token of tokens)
    line(
      `${token.name}  ${token.person ? `for ${token.person}, at most ` : ""}${inWords(token, options)}  until ${new Date(token.until).toISOString().slice(0, 10)}`,
    )
  if (tokens.length === 0) line("No tokens yet. Create one with: immunity token create")
}
