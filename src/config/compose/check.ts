import { usesAws } from "../aws.ts"
import type { Yaml } from "../document.ts"
import { didYouMean } from "../problem.ts"
import { processNamePattern } from "../processes.ts"
import type { File } from "../schema.ts"
import { type Declaration, declarationsIn } from "./schema.ts"

/** Checks `compose` against the other keys, without the Compose files. `file` has the server's pins applied. */
export function checkCompose(yaml: Yaml, file: File): void {
  checkCommands(yaml, file)
  if (!file.compose) return
  checkNeighbours(yaml, file)
  for (const [name, declaration] of declarationsIn(file.compose))
    checkDeclaration(yaml, file, name, declaration)
}

function checkNeighbours(yaml: Yaml, file: File): void {
  const { build, run } = file
  const router: string = file.router ?? "embedded"
  const ownBuild = "give the service a build in the Compose file, or under compose.services"
  for (const [key, value, instead] of [
    ["start", file.start, "each container runs the command of the Compose file"],
    ["static", file.static, "let a container serve the files"],
    ["build.dockerfile", build?.dockerfile, ownBuild],
    ["build.target", build?.target, ownBuild],
    ["build.command", build?.command, "run the command in a Dockerfile"],
    ["build.output", build?.output, "the whole commit is released"],
    ["build.by", build?.by, "the server builds the images"],
    ["run.data", run?.data, "list the paths under compose.services.NAME.data"],
    ["run.writable", run?.writable, "list the paths under compose.services.NAME.writable"],
    ["run.pod", run?.pod, "compose does not run on Kubernetes"],
  ] as const)
    if (value !== undefined)
      yaml.problem(
        "C210",
        key.split("."),
        `${key} cannot be combined with compose; remove it: ${instead}`,
        "error",
        true,
      )
  const refuse = (path: readonly (string | number)[], what: string, fix: string): void =>
    yaml.problem(
      "C210",
      path,
      `compose needs Docker on one server per region, with the built-in router, so it cannot run ${what}; ${fix}`,
    )
  if (usesAws(file)) refuse(["compose"], "on AWS", "use start instead, or remove the regions' key aws")
  else if (router === "gateway") refuse(["router"], "on Kubernetes", "use start instead, or remove router")
  else if (router !== "embedded") refuse(["router"], `with router: ${router}`, "remove router")
  for (const [i, { name, servers = [], autoscale }] of file.regions.entries()) {
    if (servers.length > 1)
      refuse(["regions", i, "servers"], `on the ${servers.length} servers of ${name}`, "name one server")
    if (autoscale && !usesAws(file)) refuse(["regions", i, "autoscale"], "with autoscale", "set size instead")
  }
}

const rolesOfKeys: Readonly<Record<Exclude<keyof Declaration, "role">, readonly Declaration["role"][]>> = {
  port: ["instance", "service"],
  tls: ["instance"],
  host: ["instance"],
  path: ["instance"],
  strip: ["instance"],
  ignoreMiddlewares: ["instance"],
  build: ["instance", "worker", "service", "none"],
  files: ["instance", "worker", "service", "none"],
  data: ["instance", "worker", "service", "none"],
  writable: ["instance", "worker", "none"],
  prepare: ["instance", "worker"],
  once: ["instance"],
  overlap: ["worker"],
  engine: ["service"],
}

function checkDeclaration(yaml: Yaml, file: File, name: string, declaration: Declaration): void {
  const { role } = declaration
  const report = (code: string, key: readonly string[], message: string): void =>
    yaml.problem(code, ["compose", "services", name, ...key], message, "error", true)
  for (const [key, roles] of Object.entries(rolesOfKeys))
    if (key in declaration && !roles.includes(role))
      report(
        "C210",
        [key],
        `${key} does not apply to ${name}, whose role is ${role}; remove it, or use the role ${roles[0]}`,
      )
  if (role === "service" && declaration.data?.some((one) => typeof one !== "string"))
    report("C210", ["data"], "a service keeps only whole folders; list the folder that contains the file")
  if (declaration.strip && declaration.path === undefined)
    report("C210", ["strip"], "strip removes the value of path from requests; add path, or remove strip")
  if (role === "worker" && !new RegExp(processNamePattern).test(name))
    report(
      "C102",
      [],
      `a worker cannot be named ${name}; rename the service with up to 30 letters, digits, - and _, other than web and release`,
    )
  if (role === "worker" && Object.hasOwn(file.processes ?? {}, name))
    report("C201", [], `${name} is also a key of processes; rename that process`)
  if (role !== "none" && Object.hasOwn(file.services ?? {}, name))
    report("C201", [], `${name} is also a key of services; remove it there, or use the role none here`)
}

/** The release command and the processes may name a service of the Compose files. */
function checkCommands(yaml: Yaml, { compose, release, processes = {} }: File): void {
  const declarations = declarationsIn(compose)
  const checkService = (path: readonly string[], name: string | undefined): void => {
    if (name === undefined) return
    const role = declarations.get(name)?.role
    const problem = !compose
      ? "service names a service of a Compose file; add compose, or remove service"
      : role === undefined
        ? `${name} has no role; add "${name}: none" under compose.services if it only runs this command.${didYouMean(name, [...declarations.keys()])}`
        : role === "service" &&
          `${name} has the role service, so no second copy of it may run; name a service of the application`
    if (problem) yaml.problem("C202", [...path, "service"], problem)
  }
  for (const [name, process] of Object.entries(processes)) {
    if (typeof process === "string") continue
    checkService(["processes", name], process.service)
    if (process.start === undefined && process.service === undefined)
      yaml.problem("C102", ["processes", name], "start is required")
  }
  if (typeof release !== "object") return
  const { run, service, atStart } = release
  checkService(["release"], service)
  if (atStart && !compose)
    yaml.problem(
      "C202",
      ["release", "atStart"],
      "atStart needs compose; name the migration's command in release.run instead",
    )
  else if (atStart && (run ?? service) !== undefined)
    yaml.problem(
      "C210",
      ["release", "atStart"],
      "atStart starts all containers instead of a command; remove it, or remove run and service",
    )
  else if (!atStart && run === undefined && declarations.get(service ?? "")?.role !== "none")
    yaml.problem(
      "C102",
      ["release"],
      compose
        ? "run is required, unless service names a service with the role none, or atStart is true"
        : "run is required",
    )
}
