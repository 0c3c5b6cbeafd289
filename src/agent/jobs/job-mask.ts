import type { AppName } from "../../core/model/ids.ts"
import type { JobSpec, JobVariables } from "../../core/state/effects.ts"
import type { ProtectionCheck } from "../../core/state/protection.ts"
import { decodings, passwordsIn, SecretMask } from "../logs/secret-mask.ts"

/** The fields, with all that they contain, that code looks up or compares. Every other text is prose. */
const identifiers: ReadonlySet<string> = new Set([
  ...["kind", "id", "digest", "node", "rule", "entry", "compatibility", "signIn", "lacks"],
  ...["snapshots", "databases", "taken", "restored", "untouched", "bridges", "unsafeStart"],
])

/** Masking these would garble commands and messages, and the gaps would reveal them anyway. */
const commonWord =
  /^(.{1,3}|postgres(ql)?|mysql|redis|root|admin|test|password|secret|error|localhost|production|sandbox)$/i

/** Masks the secrets of one job in its log, its outcome and its reports. */
export class JobMask {
  readonly text: SecretMask
  readonly #identifier: SecretMask

  constructor(app: AppName, secrets: readonly string[]) {
    this.text = new SecretMask(secrets, (value) => value === app || commonWord.test(value))
    this.#identifier = new SecretMask(secrets, () => true)
  }

  /** A copy of plain data. An identifier changes only where it spells out a password, as in `password=VALUE`. */
  apply<T>(data: T): T {
    const masked = (value: unknown, mask: SecretMask): unknown => {
      if (typeof value === "string") return mask.replace(value)
      if (Array.isArray(value)) return value.map((item) => masked(item, mask))
      if (typeof value !== "object" || value === null) return value
      return Object.fromEntries(
        Object.entries(value).map(([key, item]) => [
          key,
          masked(item, identifiers.has(key) ? this.#identifier : mask),
        ]),
      )
    }
    return masked(data, this.text) as T
  }
}

const passwordVariable = /PASS(WORD|WD|PHRASE)$|(^|_)PASS$|_PWD?$/i

/** The secrets and passwords in the variables of a job, wherever its kind keeps them. */
export function secretsOf(job: JobSpec | ProtectionCheck): readonly string[] {
  const parts = partsOf(job)
  const secretKeys = parts.flatMap(({ secrets }) => secrets ?? [])
  return parts.flatMap(variablesOf).flatMap(([key, value]) => {
    if (passwordVariable.test(key)) return decodings(value)
    return secretKeys.includes(key) ? value : passwordsIn(value)
  })
}

const partsOf = (value: unknown): readonly JobVariables[] =>
  typeof value === "object" && value !== null
    ? [
        value,
        ...Object.entries(value).flatMap(([key, part]) =>
          /^(env|values|pod)$/.test(key) ? [] : partsOf(part),
        ),
      ]
    : []

const variablesOf = ({ env = {}, configuration }: JobVariables): readonly (readonly [string, string])[] => [
  ...Object.entries(env),
  ...Object.entries(configuration?.values ?? {}).flatMap(([key, value]) =>
    "plain" in value ? [[key, value.plain] as const] : [],
  ),
]
