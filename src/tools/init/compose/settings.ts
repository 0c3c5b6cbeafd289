// Divides the variables of a Compose file between immunity.yaml and the configuration.

import { isReservedVariable } from "../../../core/releases/job-variables.ts"
import { type Catalog, variableNamed } from "../variables/catalog.ts"
import {
  isConfidential,
  isDevelopmentFlag,
  isModeVariable,
  kindOf,
  offValues,
  ownAddress,
  placeholder,
} from "../variables/settings.ts"
import type { ComposeService, Value } from "./model.ts"

type Variables = Readonly<Record<string, string>>

export type Settings = {
  readonly env: Variables
  readonly sources: Variables
  /** The variables that the configuration must set, with their declared values. */
  readonly examples: Variables
  /** Those of `examples` that belong to other services, and may not be needed. */
  readonly optional: readonly string[]
  readonly leftOut: readonly string[]
}

/** `absent`: the host names of services that are left out. */
export function settingsOf(
  values: Readonly<Record<string, Value>>,
  { name: service, ports }: ComposeService,
  catalog: Catalog,
  absent: readonly string[],
): Settings {
  const env: Record<string, string> = {}
  const examples: Record<string, string> = {}
  const optional: string[] = []
  const reasons: (readonly [name: string, because: string])[] = []
  const ownPorts = ports.flatMap(({ target, published = target }) => [target, published]).map(String)
  for (const [name, { text, unset }] of Object.entries(values)) {
    const variable = { ...variableNamed(catalog, name), example: text }
    const kind = kindOf(variable)
    const isEmpty = text === "" || unset.length > 0
    const [, host = "", port] = /^(?:\w+:\/\/)?([\w.-]+)(?::(\d+))?(\/|$)/.exec(text) ?? []
    const isLocal = /(^|\.)localhost$|^(127\.0\.0\.1|0\.0\.0\.0)$/.test(host)
    const isOwnAddress = isLocal
      ? (ownPorts.includes(`${port}`) && !/LISTEN|BIND|ADDR/i.test(name) && host !== "0.0.0.0") ||
        (ownAddress.test(name) && text.includes("://"))
      : ownAddress.test(name) && (placeholder.test(text) || (isEmpty && variable.use === "required"))
    if (!/^[A-Za-z_]\w*$/.test(name))
      reasons.push([name, "Immunity passes only names of letters, digits and _"])
    else if ((isReservedVariable(name) && !/^(PATH|HOME)$/.test(name)) || (name === "HOST" && isLocal))
      reasons.push([name, "Immunity reserves that name"])
    else if (/^(COMPOSE|DOCKER)_/.test(name)) reasons.push([name, "that is a setting of Docker"])
    else if (
      kind === "hosts"
        ? !text.includes("*")
        : isOwnAddress || (kind === "secret" && isConfidential(name, text))
    )
      examples[name] = text
    else if (isEmpty)
      reasons.push([name, "there is no value; set any that you need with immunity config set"])
    else if (isConfidential(name, text)) {
      examples[name] = ""
      optional.push(name)
    } else if (absent.includes(host) && /HOST|SERVER|UR[LI]/i.test(name))
      reasons.push([name, `${host} is left out`])
    else {
      env[name] = productionValue(name, text)
      if (env[name] !== text) reasons.push([`${name}=${text}`, "that is for development"])
    }
  }
  const grouped = Map.groupBy(reasons, ([, because]) => because)
  return {
    env,
    examples,
    optional,
    sources: Object.fromEntries(Object.keys(env).map((name) => [name, values[name]?.from ?? ""])),
    leftOut: [...grouped].map(
      ([because, all]) => `${service}: ${all.map(([name]) => name).join(", ")}, because ${because}`,
    ),
  }
}

function productionValue(name: string, text: string): string {
  if (isDevelopmentFlag(name) && /^(1|true|on|yes)$/i.test(text))
    return offValues({ ...variableNamed([], name), example: text })[0] ?? ""
  return isModeVariable(name) && /^development$/i.test(text) ? "production" : text
}
