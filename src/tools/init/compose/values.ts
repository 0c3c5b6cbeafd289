// Decides the values of production.env for a Compose file.
import { assigned, lookupFor, resolveContainer } from "../../../core/model/compose/values.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { isOwnSecret, namesSecret } from "../../../core/model/variable-kinds.ts"
import { type Variable, variableNamed } from "../variables/catalog.ts"
import { connectionOf, serviceOfScheme } from "../variables/connections.ts"
import {
  isLocalByDesign,
  isSurelyOwnAddress,
  listsHosts,
  namesLocalhost,
  type OwnAddress,
  withOwnAddress,
} from "../variables/own-address.ts"
import {
  isConfidential,
  isDevelopmentFlag,
  isModeVariable,
  kindOf,
  localHosts,
  offValues,
  placeholder,
} from "../variables/settings.ts"
import { connectionValue } from "./connections.ts"
import { containersOf, type Slot } from "./slots.ts"

type Values = Readonly<Record<string, string>>

export type Value = Slot & {
  /** Undefined while only the owner knows it. */
  readonly text: string | undefined
  readonly source: "owner" | "generated" | "service" | "address" | "example" | "production" | "proxy"
  /** What it was, if that named localhost. */
  readonly former?: string | undefined
}

export type Circumstances = {
  readonly address: OwnAddress
  /** The owner's values, by their keys. */
  readonly given: Values
  /** Equal names get equal secrets. */
  readonly generate: (variable: Variable) => string
}

export const textsOf = (values: readonly Value[]): Values =>
  Object.fromEntries(values.flatMap(({ key, text }) => (text === undefined ? [] : [[key, text]])))

/** Those that only the owner can supply. */
export const openKeys = (values: readonly Value[]): readonly string[] =>
  values.flatMap(({ key, text }) => (text === undefined ? key : []))

/** Those that the Compose file requires, and that may be the application's own, such as the key of its sessions. */
export const emptySecrets = (values: readonly Value[]): readonly string[] =>
  values.flatMap(({ key, text, need, variable: { name } }) =>
    !text && need && namesSecret(name) && !ofProvider.test(name) ? key : [],
  )

/** Those that have a proposed value, but none in production.env. */
export const keysLacking = (values: readonly Value[], written: Values): readonly string[] =>
  Object.keys(textsOf(values)).filter((key) => !Object.hasOwn(written, key))

/** The services' own values come first, because the addresses of the services contain them. */
export function valuesFor(
  policy: Policy,
  slots: readonly Slot[],
  circumstances: Circumstances,
): readonly Value[] {
  const { given } = circumstances
  const owned = Object.entries(given).map(
    ([key, text]): Value => ({
      ...(slots.find((one) => one.key === key) ?? { key, variable: variableNamed([], key) }),
      text,
      source: "owner",
    }),
  )
  const open = slots.filter(({ key }) => !Object.hasOwn(given, key))
  const ofServices = [
    ...owned,
    ...open.flatMap((slot) => (slot.ofService ? serviceValue(slot, policy.app, circumstances) : [])),
  ]
  const others = open.flatMap((slot) =>
    slot.ofService ? [] : decided(slot, policy, ofServices, circumstances),
  )
  const all = [...ofServices, ...others]
  return [...all, ...overrides(policy, all, circumstances)]
}

function serviceValue(slot: Slot, app: string, { generate }: Circumstances): readonly Value[] {
  const { current, ofService: name = "", variable } = slot
  const { example = "" } = variable
  if (current !== undefined) return []
  if (/PASS|SECRET|KEY|TOKEN/.test(name) && !/EMPTY|RANDOM/.test(name))
    return [{ ...slot, text: generate(variable), source: "generated" }]
  const usual = /USER(NAME)?$|DB$|DATABASE$|NAME$/.test(name) ? app.replaceAll("-", "_") : ""
  // MySQL's image refuses to create this user.
  const isUsable =
    example !== "" && !/^<|\$\{/.test(example) && !(name === "MYSQL_USER" && example === "root")
  return [{ ...slot, text: isUsable ? example : usual, source: "service" }]
}

const ofProvider =
  /MAIL|SMTP|STRIPE|AWS|S3|GOOGLE|GITHUB|OPENAI|TELEGRAM|DISCORD|SLACK|BOT|CLIENT|OAUTH|API_?KEY|HASH|DSN|USER(NAME)?$/i

const isOwn = ({ variable, need }: Slot): boolean =>
  kindOf(variable) === "secret" ||
  (namesSecret(variable.name) &&
    !ofProvider.test(variable.name) &&
    (need === "required" || /change|random|generate|openssl/i.test(variable.example ?? "")))

/** An empty default counts as no value, because the owner's `.env` would have had the example's. */
function decided(
  slot: Slot,
  policy: Policy,
  known: readonly Value[],
  circumstances: Circumstances,
): readonly Value[] {
  const { current, variable, need } = slot
  const { name, example = "" } = variable
  const { address } = circumstances
  const as = (source: Value["source"], text: string | undefined): readonly Value[] =>
    text === current && text !== undefined
      ? []
      : [{ ...slot, text, source, former: namesLocalhost(example) && text !== example ? example : undefined }]
  // DATABASE=postgres chooses an engine.
  const connection =
    /^(DB|DATABASE)$/.test(name) && serviceOfScheme(example) ? undefined : connectionOf(variable)
  if (connection && (!current || namesLocalhost(current))) {
    const text = connectionValue(connection, example, policy, textsOf(known))
    if (text !== undefined) return as("service", text)
    if (connection.service && connection.part === "url" && !current && (example !== "" || need))
      return as("owner", undefined)
  }
  // An optional password turns a feature on.
  if (isOwn(slot) && !connection && (current !== "" || /SECRET/.test(name)))
    return as("generated", circumstances.generate(variable))
  if (current) {
    const { source, value } = forProduction(variable, current, address, true)
    return as(source, value)
  }
  const shared = withServicePassword(variable, withServiceHost(example, policy), known)
  if (shared !== undefined) return as("service", shared)
  if (example === "" && listsHosts(name))
    return as("address", withOwnAddress(name, localHosts(variable), address))
  if (
    example === "" &&
    isSurelyOwnAddress(name) &&
    (need || (variable.use === "required" && current === undefined))
  )
    return as("address", /UR[LI]$|ORIGINS?$/i.test(name) ? address.origin : new URL(address.origin).hostname)
  const { source, value } = forProduction(variable, withServiceHost(example, policy), address, true)
  const isBlank =
    example === "" || (placeholder.test(value) && source === "example" && !/^[\w.+-]+@[\w.-]+$/.test(example))
  if (!isBlank && !(isConfidential(name, example) && value === example)) return as(source, value)
  const isWanted = example !== "" || (variable.use === "required" && namesSecret(name))
  return need || (isWanted && current === undefined) ? as("owner", undefined) : []
}

/** For a service without an engine, an example that repeats its password gets the generated one. */
function withServicePassword(
  { name }: Variable,
  example: string,
  known: readonly Value[],
): string | undefined {
  const results = known.map(({ source, variable, text = "" }) =>
    source === "generated" && variable.example && sharesWord(variable.name, name)
      ? example.replace(new RegExp(`(?<=^|:)${RegExp.escape(variable.example)}(?=@|$)`), text)
      : example,
  )
  return namesSecret(name) || example.includes("@") ? results.find((text) => text !== example) : undefined
}

const sharesWord = (one: string, other: string): boolean =>
  /MINIO|RABBIT|MEILI|ELASTIC/.test(one) &&
  /S3|AWS|STORAGE|MINIO|RABBIT|AMQP|BROKER|MEILI|ELASTIC/.test(other)

/** An example is often for a developer who runs only the servers in containers. */
const withServiceHost = (example: string, { run }: Policy): string =>
  example.replace(/(?:localhost|127\.0\.0\.1):(\d+)/, (whole, port: string) => {
    const name = run.services?.find(({ definition }) => definition.port === Number(port))?.container?.name
    return name ? `${name}:${port}` : whole
  })

/** `mayBeExample`: the value may be one that the owner is expected to replace. */
function forProduction(
  variable: Variable,
  text: string,
  address: OwnAddress,
  mayBeExample: boolean,
): { readonly value: string; readonly source: Value["source"] } {
  const { name } = variable
  if (isDevelopmentFlag(name) && /^(1|true|on|yes)$/i.test(text))
    return { value: offValues({ ...variable, example: text })[0] ?? "", source: "production" }
  if (mayBeExample && isModeVariable(name) && /^development$/i.test(text))
    return { value: "production", source: "production" }
  if (mayBeExample && /^(\w+_)?HOST$/.test(name) && isLocalByDesign(name) && namesLocalhost(text))
    return { value: "0.0.0.0", source: "production" }
  const value = withOwnAddress(name, text, address, mayBeExample)
  return { value, source: value === text ? "example" : "address" }
}

/** Each variable and build argument that a container of the application ends up with. */
export function effectiveValues(
  policy: Policy,
  values: Values,
): readonly { readonly key: string; readonly name: string; readonly text: string }[] {
  return containersOf(policy).flatMap((container) => {
    const args = assigned(container.build?.args ?? [], lookupFor(container, values, () => "").lookup)
    const all = { ...Object.fromEntries(args), ...resolveContainer(container, values, () => "").env }
    return container.role === "service"
      ? []
      : Object.entries(all).map(([name, text]) => ({ key: `${container.name}.${name}`, name, text }))
  })
}

/** Replaces what the committed files fix for a developer: an address on localhost, a debug switch, a public secret. */
function overrides(
  policy: Policy,
  values: readonly Value[],
  { address, generate }: Circumstances,
): readonly Value[] {
  const effective = effectiveValues(policy, textsOf(values))
  const known = new Set(values.map(({ text }) => text))
  const elsewhere = JSON.stringify(
    containersOf(policy).map((one) => (one.role === "service" ? one : [one.command, one.health])),
  )
  const isFree = (secret: string): boolean =>
    !elsewhere.includes(secret) &&
    effective.every(({ name, text }) => !text.includes(secret) || (text === secret && isOwnSecret(name)))
  return effective.flatMap(({ key, name, text }): readonly Value[] => {
    if (known.has(text) && !isDevelopmentFlag(name)) return []
    if (values.some((one) => one.key === key || (one.key === name && one.text === text))) return []
    const variable = { ...variableNamed([], name), example: text }
    if (text !== "" && isOwnSecret(name) && !connectionOf(variable) && isFree(text)) {
      const first = effective.find((one) => one.text === text)?.name ?? name
      return [{ key, variable, text: generate({ ...variable, name: first }), source: "generated" }]
    }
    const { value, source } = forProduction(variable, text, address, false)
    return value === text
      ? []
      : [{ key, variable, text: value, source, former: namesLocalhost(text) ? text : undefined }]
  })
}
