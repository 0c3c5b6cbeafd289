import { randomInt } from "node:crypto"
import { isName } from "../../../api/access.ts"
import type { Account, GroupRole } from "../../../auth/access-file.ts"
import { hashOf } from "../../../auth/passwords.ts"
import { decodeText } from "../../../core/model/decode-text.ts"
import { roles } from "../../../core/model/permissions.ts"
import { fromInput } from "../../../installation/secret-files.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { readStandardInput } from "../../../lib/standard-input.ts"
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

/** Adds a user, or changes their roles and email addresses. */
export async function setUser(
  name: string,
  options: AccessOptions & { readonly email?: readonly string[] },
): Promise<void> {
  const before = accountOf(accessIn(options), name)
  if (!isName(name) || name.length > 80)
    throw new Stop(
      exit.usage,
      `"${name}" is not a valid user name; use one line of at most 80 visible characters`,
    )
  for (const address of options.email ?? [])
    if (!/^[^\s@]+@[^\s@]+$/.test(address))
      throw new Stop(exit.usage, `--email ${address} is not a valid email address, such as name@example.com`)
  if (!before && options.role === undefined)
    throw new Stop(exit.usage, `"${name}" is a new user and needs a role; add --role ${roles.join(", or ")}`)
  const account: Account = {
    ...(before ?? { name, addresses: [], sessions: randomText() }),
    ...withRole(before ?? {}, options),
    ...(options.email && { addresses: [...options.email] }),
  }
  await change(options, (access) => ({ ...access, people: [...others(access.people, name), account] }))
  line(`${name}: ${inWords(account, options)}`)
  if (!before) await store(name, randomPassword(), options)
}

/** Takes a password from the standard input; at a terminal, a random one is printed. */
export async function setPassword(name: string, options: Where): Promise<void> {
  if (!accountOf(accessIn(options), name)) unknown("person", name, "user")
  const given = process.stdin.isTTY ? "" : decodeText(readStandardInput()).replace(/\r?\n$/, "")
  if (given !== "" && given.length < 10)
    throw new Stop(
      exit.usage,
      "the password on standard input is shorter than 10 characters; choose a longer one",
    )
  await store(name, given || randomPassword(), options)
  line(`The password of ${name} is set, and their existing sessions are signed out.`)
}

/** Lowercase letters without i, l and o, which are easily misread. */
const letters = "abcdefghjkmnpqrstuvwxyz"

/** About 90 bits, in a form that can be typed on a phone. */
function randomPassword(): string {
  const group = (): string => Array.from({ length: 5 }, () => letters[randomInt(letters.length)]).join("")
  const password = Array.from({ length: 4 }, group).join("-")
  line(`password, shown only now: ${password}`)
  return password
}

async function store(name: string, password: string, options: Where): Promise<void> {
  const changed = { password: await hashOf(password), sessions: randomText() }
  await change(options, ({ people, ...rest }) => ({
    ...rest,
    people: people.map((account) => (account.name === name ? { ...account, ...changed } : account)),
  }))
}

export async function removeUser(name: string, options: Where): Promise<void> {
  if (!accountOf(accessIn(options), name)) unknown("person", name, "user")
  await change(options, ({ people, tokens, ...rest }) => ({
    ...rest,
    people: others(people, name),
    tokens: tokens.filter(({ person }) => person !== name),
  }))
}

export function listUsers(options: Where): void {
  const { people } = accessIn(options)
  for (const account of people)
    line([account.name, inWords(account, options), ...account.addresses].join("  "))
  if (people.length === 0)
    line("No users yet, so the names in the audit log are not verified. Add one with: immunity user set")
}

export type ProviderOptions = Where & {
  readonly clientId: string
  readonly clientAuth: string
  readonly groupsClaim: string
  readonly tenant?: string
  readonly group?: readonly string[]
  readonly scope?: string[]
}

function groupRoleOf(text: string): GroupRole {
  const [, name, given, app] = /^(.+)=([a-z]+)(?::([a-z][a-z0-9-]*))?$/.exec(text) ?? []
  const role = roles.find((known) => known === given)
  if (name && role) return { name, role, ...(app && { app }) }
  throw new Stop(
    exit.usage,
    `--group "${text}" is invalid; use GROUP=ROLE or GROUP=ROLE:APP with one of: ${roles.join(", ")}`,
  )
}

/** Takes the client's secret from the standard input. */
export async function setProvider(issuer: string, options: ProviderOptions): Promise<void> {
  const url = URL.parse(issuer)
  if (!url || !/^https?:$/.test(url.protocol))
    throw new Stop(exit.usage, `"${issuer}" is not a valid issuer URL, such as https://id.example.com`)
  const { clientAuth, tenant, groupsClaim, scope: scopes = [] } = options
  if (clientAuth !== "basic" && clientAuth !== "post")
    throw new Stop(exit.usage, `--client-auth "${clientAuth}" is invalid; use basic or post`)
  if (tenant !== undefined && !/^[0-9a-f-]{36}$/i.test(tenant))
    throw new Stop(
      exit.usage,
      `--tenant "${tenant}" is invalid; use the directory (tenant) ID, which is a GUID`,
    )
  const groups = (options.group ?? []).map(groupRoleOf)
  const command = `immunity user provider ${issuer} --client-id ${options.clientId}`
  const clientSecret = fromInput("the client secret", command)
  if (clientSecret === "")
    throw new Stop(exit.usage, "standard input is empty; pipe the client secret into this command")
  await change(options, (access) => ({
    ...access,
    provider: {
      issuer,
      clientId: options.clientId,
      clientSecret,
      clientAuth,
      groups,
      groupsClaim,
      scopes,
      ...(tenant && { tenant: tenant.toLowerCase() }),
    },
  }))
  line(`Users can now sign in at ${url.host} with a verified email address that matches their --email.`)
}

export async function setReading(readers: string, options: Where): Promise<void> {
  if (readers !== "everybody" && readers !== "people")
    throw new Stop(exit.usage, `"${readers}" is invalid; use everybody, or people for signed-in users only`)
  await change(options, (access) => ({ ...access, private: readers === "people" }))
  line(
    readers === "people"
      ? "Reading now requires a token or a signed-in user with the role look."
      : "Reading no longer requires signing in.",
  )
}
