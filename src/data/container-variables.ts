// The variables of a group's containers, in which databases are looked for. The configuration only fills them in.

import { resolveContainer } from "../core/model/compose/values.ts"
import { namesOf } from "../core/model/services.ts"
import { plainValues } from "../core/state/configuration-payload.ts"
import type { InstanceSpec } from "../core/state/effects.ts"
import { splitUrl } from "./engines/postgresql/url.ts"

type Variables = Readonly<Record<string, string>>
type Group = Pick<InstanceSpec, "run" | "configuration">

/** By container, with the main one last. */
function environmentsOf({ run, configuration }: Group): readonly (readonly [string, Variables])[] {
  const values = { ...run.env, ...plainValues(configuration) }
  const { containers = [], main } = run.compose ?? {}
  return containers
    .toSorted((a, b) => Number(a.name === main) - Number(b.name === main))
    .map((container) => [container.name, resolveContainer(container, values, () => "").env])
}

/** The main container decides where they disagree. */
export const containerVariables = (group: Group): Variables =>
  Object.fromEntries(environmentsOf(group).flatMap(([, env]) => Object.entries(env)))

/** Leaves out the addresses of the group's own containers and services. */
export function withoutOwnAddresses({ run }: Group, variables: Variables): Variables {
  const own = new Set([
    ...["localhost", "127.0.0.1"],
    ...(run.services ?? []).flatMap(namesOf),
    ...(run.compose?.containers ?? []).flatMap(({ name, aliases }) => [name, ...aliases]),
  ])
  const hostsIn = (name: string, value: string): readonly string[] =>
    splitUrl(value)?.hosts ?? (/HOST|SERVER|ADDR/i.test(name) ? [value] : [])
  return Object.fromEntries(
    Object.entries(variables).filter(
      ([name, value]) => !hostsIn(name, value).some((host) => own.has(host.replace(/:\d*$/, ""))),
    ),
  )
}

/** The keys of the configuration that turn the variables `from` into `to` in every container that has them. */
export const overridesFor = (group: Group, from: Variables, to: Variables): Variables =>
  Object.fromEntries(
    environmentsOf(group).flatMap(([container, env]) =>
      Object.entries(to).flatMap(([name, value]) =>
        value !== from[name] && env[name] === from[name] ? [[`${container}.${name}`, value]] : [],
      ),
    ),
  )
