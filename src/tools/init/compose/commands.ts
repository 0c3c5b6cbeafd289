// Turns the services that run the application's image into its start command, release command and process types.

import { type Dockerfile, forDevelopment, isForDevelopment } from "../dockerfiles.ts"
import { imageOf, type Plan, type ProcessType } from "../plan.ts"
import { isSingletonProcess } from "../procfile.ts"
import { wordsText } from "../shell-text.ts"
import { isConfidential } from "../variables/settings.ts"
import { leftOutParts, leftOutService, withLeftOut } from "./left-out.ts"
import type { ComposeService } from "./model.ts"

/** The web service, its image, and the other services that run that image. */
export type Release = {
  readonly web: ComposeService
  readonly dockerfile: Dockerfile
  readonly siblings: readonly ComposeService[]
}

type Role =
  | { readonly kind: "migration"; readonly start: string }
  | { readonly kind: "process"; readonly type: ProcessType }
  | { readonly kind: "left-out"; readonly line: string }

/** `running`: the services that are used, the web service first. */
export function withCommands(
  plan: Plan,
  release: Release,
): { readonly plan: Plan; readonly running: readonly ComposeService[] } {
  const { web, dockerfile, siblings } = release
  const declared = commandOf(web, dockerfile)
  const isReplaced =
    isForDevelopment(declared) && dockerfile.command !== undefined && !isForDevelopment(dockerfile.command)
  const { target = "" } = web.build ?? {}
  const replaced = [
    isReplaced ? "command" : [],
    forDevelopment.test(target) && target !== dockerfile.target ? "build.target" : [],
  ].flat()
  const roles = siblings.map((service) => roleOf(service, release))
  const migrations = roles.flatMap((role) => (role.kind === "migration" ? role.start : []))
  const [image, command] = [imageOf(plan), isReplaced ? undefined : declared]
  const commanded: Plan = {
    ...plan,
    start: image ? { ...image, command } : plan.start,
    processes: roles.flatMap((role) => (role.kind === "process" ? role.type : [])),
    ...(migrations.length > 0 && {
      release: migrations.map((one) => (migrations.length > 1 ? `(${one})` : one)).join(" && "),
      otherReleases: [],
    }),
  }
  const running = [web, ...siblings.filter((_, at) => roles[at]?.kind !== "left-out")]
  const exposed = running.filter((service) => service.command?.some((word) => isConfidential("", word)))
  const notes = exposed.map(
    ({ name }) =>
      `the command of ${name} may contain a password; replace it with a variable before you commit`,
  )
  return {
    plan: withLeftOut({ ...commanded, notes: [...plan.notes, ...notes] }, [
      ...leftOutParts(web.name, replaced, "that is for development, unlike the Dockerfile's own"),
      ...roles.flatMap((role) => (role.kind === "left-out" ? role.line : [])),
    ]),
    running,
  }
}

function roleOf(service: ComposeService, { web, dockerfile, siblings }: Release): Role {
  const { name, ports, profiles, replicas, restart } = service
  const leftOut = (because: string): Role => ({ kind: "left-out", line: leftOutService(service, because) })
  const assignments = ownVariables(service, web)
  const own = [dockerfile.entrypoint, dockerfile.command].filter(Boolean).join(" ")
  const command = commandOf(service, dockerfile) ?? (assignments.length > 0 ? own : "")
  if (command === "") return leftOut("it runs the same command as the web server")
  const start = assignments.length > 0 ? `export ${wordsText(assignments)}; ${command}` : command
  const isAwaited = [web, ...siblings].some(({ dependsOn }) =>
    dependsOn.some((one) => one.name === name && one.mustComplete),
  )
  const onlyMigrates = /migrat|db upgrade|upgrade head/.test(command) && !/work|celery|&&|;/.test(command)
  if (isAwaited || onlyMigrates || /migrat|prestart/i.test(name)) return { kind: "migration", start }
  if (ports.length > 0) return leftOut("only one service can receive traffic")
  if (profiles.length > 0 && (web.profiles.length === 0 || /dev|test|tool|debug/.test(profiles.join())))
    return leftOut("only a profile starts it")
  const runsOnce =
    /test|seed|shell|console|lint|init|setup|flower/i.test(name) || (restart === "no" && web.restart !== "no")
  if (runsOnce || isForDevelopment(command))
    return leftOut("it is a one-off or development command; start it with immunity run")
  const type = name
    .replaceAll(/[^\w-]/g, "-")
    .replace(/^(web|release)$|^(?![a-z])/i, "other-$&")
    .slice(0, 30)
  return {
    kind: "process",
    type: { name: type, start, isSingleton: isSingletonProcess(name, command), size: replicas },
  }
}

/** All commands share the web server's variables, so a command sets its own. Secrets and addresses stay shared. */
const ownVariables = ({ environment }: ComposeService, web: ComposeService): readonly string[] =>
  Object.entries(environment)
    .filter(([name, { text }]) => /^\w+$/.test(name) && text !== web.environment[name]?.text)
    .filter(([name, { text }]) => !isConfidential(name, text) && !/\$\{|:\/\//.test(text))
    .map(([name, { text }]) => `${name}=${text}`)

/** Compose's `command` follows the entry point. Undefined if the image's own command applies. */
function commandOf(
  { entrypoint, command, workingFolder }: ComposeService,
  dockerfile: Dockerfile,
): string | undefined {
  const isMoved = workingFolder !== undefined && workingFolder !== dockerfile.workingFolder
  if (!entrypoint?.length && !command?.length && !isMoved) return undefined
  const words = [
    entrypoint ? wordsText(entrypoint) : dockerfile.entrypoint,
    command ? wordsText(command) : entrypoint ? undefined : dockerfile.command,
  ]
  const text = words.filter(Boolean).join(" ")
  return isMoved && text ? `cd ${wordsText([workingFolder])} && ${text}` : text || undefined
}
