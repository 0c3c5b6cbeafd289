// Finds the places of a product that take a value from the configuration.
import { posix } from "node:path"
import { templatesOf } from "../../../config/compose/defaults.ts"
import type { ComposeContainer } from "../../../core/model/compose/model.ts"
import { expand, partsOf, type Reference } from "../../../core/model/compose/templates.ts"
import { lookupFor } from "../../../core/model/compose/values.ts"
import { nameOfImage } from "../../../core/model/known-images.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { officialImageOf } from "../../../data/services/compose/settings.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { readDockerfile } from "../dockerfiles.ts"
import { below, type Project } from "../project.ts"
import { publicVariable } from "../static-project.ts"
import { catalogOf, envFile, type Variable, variableNamed } from "../variables/catalog.ts"
import { connectionOf } from "../variables/connections.ts"
import { isOwnAddress, namesLocalhost } from "../variables/own-address.ts"
import { expectedVariables } from "../variables/settings.ts"
import { exampleOf, examplesFor } from "./examples.ts"

export type Slot = {
  /** Its key in the configuration. */
  readonly key: string
  /** What the project's files say about it. Its `example` is `current`, if there is one. */
  readonly variable: Variable
  /** The value that it has without any configuration. */
  readonly current?: string | undefined
  /** `required`: nothing starts without it. `referenced`: the Compose file replaces it with nothing. */
  readonly need?: "required" | "referenced" | undefined
  /** The variable as which a service reads it. */
  readonly ofService?: string | undefined
}

export const containersOf = ({ run }: Policy): readonly ComposeContainer[] => [
  ...(run.services ?? []).flatMap(({ container }) => container ?? []),
  ...(run.compose?.containers ?? []),
]

export function slotsOf(policy: Policy, project: Project): readonly Slot[] {
  const containers = containersOf(policy)
  const catalog = catalogOf(project)
  const examples = examplesFor(project, ".env")
  const slots = new Map<string, Slot>()
  const add = (slot: Slot): void => {
    const {
      current = slot.current,
      need = slot.need,
      ofService = slot.ofService,
      ...known
    } = slots.get(slot.key) ?? {}
    // A default in one place does not give the variable a value in another.
    slots.set(slot.key, { ...slot, ...known, ofService, need, current: need ? undefined : current })
  }
  const ownWords = [policy.app, ...containers.flatMap(({ name, build }) => (build ? name : []))]
    .join("-")
    .split(/[-_]/)
    .filter((word) => word.length > 3)
  const variableOf = (name: string, example: string | undefined): Variable => {
    const known = variableNamed(catalog, name)
    const hasOwnPrefix = known.hasOwnPrefix || ownWords.includes(name.split("_")[0]?.toLowerCase() ?? "")
    return { ...known, hasOwnPrefix, example: example ?? known.example }
  }
  for (const container of containers) {
    const fromFiles = new Map(uncommittedFiles(container).flatMap((path) => [...examplesFor(project, path)]))
    const routes = (policy.run.compose?.routes ?? []).filter(({ service }) => service === container.name)
    const { lookup } = lookupFor(container, {}, () => "")
    const { build } = container
    const ofImage = build ? readDockerfile(project, build.dockerfile, build).env : {}
    const ofBuild = templatesOf({ ...container, environment: [], envFiles: [], command: undefined })
    for (const template of [...templatesOf(container), ...routes.flatMap(({ hosts = [] }) => hosts)])
      for (const { name, operator, argument } of referencesIn(template)) {
        const hasDefault = /[-+]$/.test(operator)
        const current = lookup.valueOf(name) ?? (hasDefault ? expand(argument, lookup) : undefined)
        // The value of such a default follows the variables in it.
        if (name.startsWith("COMPOSE_") || (hasDefault && referencesIn(argument).length > 0)) continue
        const assigned = container.environment.find(
          ({ value }) => value === template && partsOf(template).filter(Boolean).length === 1,
        )
        // Without a value, the assignment would replace the image's own with nothing.
        const example = fromFiles.get(name) ?? examples.get(name) ?? (assigned && ofImage[assigned.name])
        add({
          key: name,
          variable: variableOf(name, current || example),
          current,
          need:
            current === undefined
              ? operator === "" && !ofBuild.includes(template)
                ? "referenced"
                : "required"
              : undefined,
          ofService: container.role === "service" ? (assigned?.name ?? name) : undefined,
        })
      }
    for (const [name, example] of fromFiles) {
      const other = slots.get(name)?.variable.example
      const differs =
        other !== undefined &&
        other !== example &&
        container.role !== "service" &&
        !slots.get(name)?.ofService
      if (container.environment.some((one) => one.name === name) || name.startsWith("COMPOSE_")) continue
      add({
        key:
          differs && slots.get(name)?.need === undefined && slots.get(name)?.current === undefined
            ? `${container.name}.${name}`
            : name,
        variable: variableOf(name, example),
        ofService: isReadBy(container, name, policy) ? name : undefined,
      })
    }
    for (const mount of container.mounts)
      if (mount.kind === "value") add(fileSlot(project, mount.key, mount.source, container))
  }
  for (const container of containers)
    for (const slot of undeclaredSlots(container, project, policy)) if (!slots.has(slot.key)) add(slot)
  return [...slots.values()]
}

const referencesIn = (template: string): readonly Reference[] =>
  partsOf(template).flatMap((part) =>
    typeof part === "string" ? [] : [part, ...referencesIn(part.argument)],
  )

const uncommittedFiles = ({ envFiles, mounts }: ComposeContainer): readonly string[] => [
  ...envFiles.flatMap(({ path, entries }) => (entries ? [] : path)),
  ...mounts.flatMap(({ kind, target }) => (kind === "variables" ? posix.basename(target) : [])),
]

/** A service whose env file is the application's reads only its own variables in it. */
function isReadBy(
  { role, name: service, image = "" }: ComposeContainer,
  name: string,
  { run }: Policy,
): boolean {
  const definition = run.services?.find(({ container }) => container?.name === service)?.definition
  const variables = definition && officialImageOf(definition)?.variables
  return (
    role === "service" &&
    (variables?.test(name) ?? name.startsWith(nameOfImage(image).slice(0, 5).toUpperCase()))
  )
}

/** A secret's file is judged by its name. The example of any other file may hold secrets, so it is not used. */
function fileSlot(project: Project, key: string, source: string, { role }: ComposeContainer): Slot {
  const name = posix
    .basename(source)
    .replace(/^the variable |\.txt$/g, "")
    .replaceAll(/\W/g, "_")
    .toUpperCase()
  return {
    key,
    variable: { ...variableNamed([], name), documentedIn: exampleOf(project, source) },
    need: "required",
    ofService: role === "service" ? name : undefined,
  }
}

/** What a container needs although no file passes it: secrets whose defaults are public, and addresses. */
function undeclaredSlots(container: ComposeContainer, project: Project, policy: Policy): readonly Slot[] {
  const { name: service, build, role, environment, envFiles } = container
  const takesAll = uncommittedFiles(container).length > 0
  const hasExample = uncommittedFiles(container).some((path) => exampleOf(project, path))
  if (role === "service") {
    const names = ["POSTGRES_PASSWORD", "MYSQL_ROOT_PASSWORD"].filter(
      (name) => takesAll && !hasExample && isReadBy(container, name, policy),
    )
    return names.map((name) => ({ key: name, variable: variableNamed([], name), ofService: name }))
  }
  if (!build) return []
  const dockerfile = readDockerfile(project, build.dockerfile, build)
  const context = below(project, build.context)
  // Images with the same context may each have only a part of it.
  const sources = dockerfile.copied.map((source) =>
    posix.join(source.replace(/[^/]*[*?[$].*/, ""), ".").replace(/\/$/, ""),
  )
  const isInImage = (file: string): boolean =>
    envFile.test(file) || sources.includes(".") || isWithin(file, sources)
  const catalog = catalogOf(
    container.mounts.some(({ kind }) => kind === "commit")
      ? context
      : { ...context, files: context.files.filter(isInImage) },
  )
  const expected = takesAll
    ? expectedVariables(catalog)
    : expectedVariables(catalog.filter((one) => /SECRET|ALLOWED_HOSTS/.test(one.name)))
  const given = [...environment, ...envFiles.flatMap(({ entries = [] }) => entries)].map(({ name }) => name)
  return catalog
    .map((one) => ({ ...one, example: dockerfile.env[one.name] ?? one.example }))
    .filter((variable) => {
      const { name, example = "", use, reads } = variable
      if (given.includes(name) || publicVariable.test(name) || /nginx|caddy|httpd/.test(dockerfile.base))
        return false
      const isLocal = [dockerfile.env[name], ...reads.map(({ fallback }) => fallback)].some((text) =>
        namesLocalhost(text ?? ""),
      )
      const isLacking =
        takesAll &&
        !hasExample &&
        use !== "none" &&
        (use === "required" || (connectionOf(variable) && example !== ""))
      return expected.includes(name) || (isLocal && isOwnAddress(name)) || isLacking
    })
    .map((variable) => ({ key: takesAll ? variable.name : `${service}.${variable.name}`, variable }))
}
