import { randomBytes } from "node:crypto"
import {
  aboutSecret,
  isOwnSecret,
  namesSecret,
  ownAddress,
  ownWords,
  secretLike,
} from "../../../core/model/variable-kinds.ts"
import { secretStandIn } from "../../../preflight/throwaway/stand-ins.ts"
import type { Catalog, Variable } from "./catalog.ts"
import { connectionOf } from "./connections.ts"
import { isOwnAddress, namesLocalhost } from "./own-address.ts"

/**
 * Where the value of a variable comes from. A `secret` is the application's own and can be random, whereas a
 * `credential` belongs to another service.
 */
export type Kind = "secret" | "credential" | "address" | "hosts" | "example" | "unknown"

export const placeholder = /^<|your|xxx|change.?(me|this)|replace|example|\.\.\.|\$\{/i

/** Whether a value must stay out of a committed file. */
export const isConfidential = (name: string, value: string): boolean =>
  (secretLike.test(name) &&
    !aboutSecret.test(name) &&
    !/(USER(NAME)?|UR[LI]|FILE|PATH|DIR|ID)$|PUBLIC|KEYCLOAK_(?!.*(SECRET|PASS))/i.test(name) &&
    !/^(true|false|yes|no|on|off|\d{1,3})$/i.test(value)) ||
  /:\/\/[^/@]*:[^/@]+@|\b(password|pwd|token|secret|key)(=.|" ?: ?"[^"])/i.test(value)

export function kindOf({
  name,
  example = "",
  hasOwnPrefix,
}: Pick<Variable, "name" | "example" | "hasOwnPrefix">): Kind {
  if (/ALLOWED_HOSTS$/.test(name)) return "hosts"
  if (namesSecret(name)) return isOwnSecret(name, hasOwnPrefix) ? "secret" : "credential"
  const isLocal = /^https?:\/\/([\w.-]*localhost|127\.0\.0\.1|0\.0\.0\.0)\b/.test(example)
  if (
    isLocal ||
    (isOwnAddress(name) && namesLocalhost(example)) ||
    (ownAddress.test(name) && (/^(\[\])?$/.test(example) || placeholder.test(example)))
  )
    return "address"
  return example === "" || placeholder.test(example) ? "unknown" : "example"
}

export const isDevelopmentFlag = (name: string): boolean =>
  /(^|_)(DEBUG|DEV|DEVELOPMENT|DEMO|TESTING)(_MODE)?$|(^|_)TEST_MODE$/.test(name)

export const isOnByDefault = ({ reads }: Variable): boolean =>
  reads.some(({ fallback = "" }) => /^(true|1|on|yes)$/i.test(fallback))

/** Selects a mode or an address to listen on, which the file sets. */
export const isModeVariable = (name: string): boolean =>
  isDevelopmentFlag(name) ||
  /(^|_)(ENV|ENVIRONMENT|STAGE)$|^(FLASK|APP|FASTAPI|GIN)_(CONFIG|MODE|SETTINGS)$|^((APP|SERVER|API|HTTP|BACKEND)_)?(PORT|HOST)$/.test(
    name,
  )

/** The values that may turn a flag off, first in the spelling that the project uses. */
export function offValues({ example = "", reads }: Variable): readonly string[] {
  const spelling = [example, ...reads.map(({ fallback }) => fallback)].join(" ")
  const own = /True|False/.test(spelling) ? "False" : /true|false/.test(spelling) ? "false" : "0"
  return [...new Set([own, "0", "", "False"])]
}

/** Whether the user may have to set it, and it is no part of a connection. */
const isSetting = (variable: Variable): boolean =>
  variable.use !== "none" && !isModeVariable(variable.name) && !connectionOf(variable)

/**
 * The variables to set although the application may start without them: its own secrets, whose defaults are public,
 * and values for which the code has no default, but the project has an example.
 */
export const expectedVariables = (catalog: Catalog): readonly string[] =>
  catalog
    .filter((variable) => {
      const { use, isCommitted, documentedIn } = variable
      const kind = kindOf(variable)
      if (!isSetting(variable)) return false
      if (kind === "hosts" && variable.reads.some(({ fallback }) => fallback?.includes("*"))) return false
      // An account's password is often a switch that creates the account.
      if (kind === "secret" && /ADMIN|SUPERUSER|PASS/i.test(variable.name)) return isCommitted
      if (kind === "secret" || kind === "hosts") return use !== "unknown" || documentedIn !== undefined
      if (kind === "address" && isOfProvider(variable, catalog)) return false
      if (kind === "address")
        return (
          use === "required" ||
          (use === "optional" &&
            (documentedIn !== undefined || isOwnAddress(variable.name)) &&
            variable.reads.some(({ fallback }) => fallback?.includes("localhost")))
        )
      return kind === "example" && use === "required" && !isCommitted && !isOfProvider(variable, catalog)
    })
    .map(({ name }) => name)

/** SMTP_HOST is needed only together with SMTP_PASSWORD, and its example is another person's. */
function isOfProvider({ name }: Variable, catalog: Catalog): boolean {
  const [prefix = ""] = name.split("_")
  return (
    !ownWords.test(prefix) &&
    catalog.some(
      (other) => other.name.startsWith(`${prefix}_`) && isSetting(other) && kindOf(other) === "credential",
    )
  )
}

/** Required variables without a usable example, such as the credentials of another service. */
export const furtherVariables = (catalog: Catalog, known: readonly string[]): readonly string[] =>
  catalog
    .filter(
      (one) =>
        isSetting(one) &&
        one.use !== "optional" &&
        !one.isCommitted &&
        !one.isPreset &&
        !known.includes(one.name),
    )
    .map(({ name }) => name)

/** The host names of health checks and of production, with the separator that the application expects. */
export function localHosts({ example = "", reads }: Variable, host?: string): string {
  const hosts = [...new Set([host ?? "localhost", "localhost", "127.0.0.1"])]
  if (example.startsWith("[")) return JSON.stringify(hosts)
  return hosts.join(
    /\w \w/.test(example) || reads.some(({ around }) => /HOSTS.*\.split\((" "|' ')?\)/.test(around))
      ? " "
      : ",",
  )
}

/** The value of a variable in a trial run. Examples of credentials are not used, since some are real. */
export function standInFor(variable: Variable): string {
  const { name, example = "" } = variable
  switch (kindOf(variable)) {
    case "example":
      return example
    case "hosts":
      return localHosts(variable)
    case "address":
      if (example.startsWith("[")) return '["http://localhost"]'
      return /^\w+:\/\/[^$]*$/.test(example) ? example : "http://localhost"
    case "secret":
      return randomSecret(variable)
    default:
      if (/DSN$/i.test(name)) return "http://key@localhost/1"
      if (/UR[LI]$|ENDPOINT$/i.test(name)) return "http://localhost"
      if (/PORT$|ROUNDS?$|EXPIR|TTL$|LIMIT$|SIZE$/i.test(name)) return "10"
      if (/(MAIL|FROM|MAIL_ADDRESS)$/i.test(name)) return "someone@example.com"
      if (/HOST$|DOMAIN$/i.test(name)) return "localhost"
      if (/BUCKET|REGION|NAME$/i.test(name)) return "throwaway"
      return secretStandIn(name)
  }
}

/** Applications check the length and the alphabet of a key, which its example or its name shows. */
export function randomSecret({ name, example = "", reads }: Variable): string {
  const hex = randomBytes(64).toString("hex")
  if (/PASS/i.test(name)) return `Aa1-${hex.slice(0, 20)}`
  if (
    /^[\w+/-]{43}=$/.test(example) ||
    /fernet/i.test([name, example, ...reads.map(({ around }) => around)].join())
  )
    return `${randomBytes(32).toString("base64url").replaceAll(/[-_]/g, "A")}=`
  return [16, 32, 128].includes(example.length) &&
    /KEY|_IV/i.test(name) &&
    /^\w+$/.test(example) &&
    !/SECRET/i.test(name)
    ? hex.slice(0, example.length)
    : secretStandIn(name)
}
