// Turns a proposal into the text of immunity.yaml and the values that go with it.

import { readPolicy } from "../../../config/read-policy.ts"
import type { Recording } from "../../../core/exploration/run.ts"
import type { Policy } from "../../../core/model/policy.ts"
import type { CommitFiles } from "../../../ports/source.ts"
import { familyOf } from "../../../preflight/throwaway/declared-services.ts"
import type { Project } from "../project.ts"
import type { Access } from "../sign-in.ts"
import { ownAddressOf } from "../variables/own-address.ts"
import { randomSecret } from "../variables/settings.ts"
import { composeFileText, type Layout } from "./compose-file.ts"
import { type Configuration, configurationOf, trialValues } from "./configuration.ts"
import type { Proposal } from "./proposal.ts"
import type { ProductRun } from "./run-product.ts"
import type { Service } from "./services.ts"
import { sizingFor, usualContainer } from "./sizing.ts"
import type { Circumstances } from "./values.ts"

/** What a trial has shown. `signIn` is absent if no browser has used the product. */
export type Seen = Pick<ProductRun, "memory"> & {
  readonly explores?: boolean
  readonly signIn?: Recording["signIn"] | undefined
}

export type Setting = Pick<Layout, "app" | "host" | "notify" | "test" | "ports" | "root"> &
  Pick<Circumstances, "given" | "generate"> & {
    readonly project: Project
    readonly files: CommitFiles
    readonly services: readonly Service[]
    /** The bytes that the server has for the application. */
    readonly memory: number
  }

export type Draft = { readonly file: string; readonly url: string } & (
  | {
      readonly policy: Policy
      readonly configuration: Configuration
      readonly warnings: readonly string[]
      readonly copiesData: boolean
    }
  | { readonly policy?: undefined; readonly configuration?: undefined; readonly problems: readonly string[] }
)

/** `memory`: as a trial has measured it. */
export function draftOf(proposal: Proposal, setting: Setting, seen: Seen = {}, access?: Access): Draft {
  const { project, services, files, given, generate } = setting
  const address = ownAddressOf(setting.host, setting.ports[1])
  const count = (role: string): number =>
    Object.values(proposal.services).filter((one) => one.role === role && !one.once).length
  const footprint = {
    group: seen.memory?.group || usualContainer * count("instance"),
    workers: seen.memory?.workers || usualContainer * count("worker"),
    services: count("service"),
  }
  const read = (layout: Layout) => {
    const file = composeFileText(proposal, layout)
    return {
      file,
      url: address.origin,
      read: readPolicy(file, { file: "immunity.yaml", files: () => files }),
    }
  }
  const bare: Layout = { ...setting, sizing: sizingFor(footprint, setting.memory), copiesData: false }
  // The values depend on the containers, and the complete file on the values.
  const { read: first, ...incomplete } = read(bare)
  if ("problems" in first) return { ...incomplete, problems: errorsIn(first.problems) }
  const product = { project, services, policy: first.policy }
  const configuration = configurationOf(product, proposal, { address, given, generate })
  const databases = (first.policy.run.services ?? []).map(familyOf).filter((name) => name && name !== "redis")
  const copiesData =
    databases.length > 0 ? databases.every((name) => name === "postgresql") : Boolean(proposal.hasSqlite)
  const explore = seen.explores ? exploration() : undefined
  const { read: second, ...complete } = read({ ...bare, configuration, copiesData, explore })
  if ("problems" in second) return { ...complete, problems: errorsIn(second.problems) }
  const warnings = second.warnings.flatMap(({ code, message }) => (code === "C315" ? message : []))
  return { ...complete, policy: second.policy, configuration, warnings, copiesData }

  /** Its values are committed, so they have neither the owner's nor a secret that anybody could take for a real one. */
  function exploration(): Layout["explore"] {
    const { values } = configurationOf(product, proposal, {
      address,
      given: {},
      generate: (variable) => obviousStandIn(randomSecret(variable)),
    })
    const { env, servers } = trialValues(product.policy, values, Boolean(proposal.needsStandIns))
    return {
      env: Object.fromEntries(
        Object.entries(env).map(([key, text]) => [
          key,
          /^[\da-f]{64}$/.test(text) ? obviousStandIn(text) : text,
        ]),
      ),
      services: servers,
      ...access,
    }
  }
}

const errorsIn = (
  problems: readonly { readonly severity: string; readonly message: string }[],
): readonly string[] => problems.flatMap(({ severity, message }) => (severity === "error" ? message : []))

/** It has the length and the alphabet of the secret. */
const obviousStandIn = (secret: string): string =>
  secret.replace(
    /(?<=^(base64:|Aa1-)?)[\w+/]{16,}/,
    (random) => `${"0123456789abcdef".repeat(8).slice(0, random.length - 1)}0`,
  )

/** Equal names get equal secrets, in every draft. */
export function secretGenerator(): Circumstances["generate"] {
  const secrets = new Map<string, string>()
  return (variable) => {
    const secret = secrets.get(variable.name) ?? randomSecret(variable)
    secrets.set(variable.name, secret)
    return secret
  }
}
