// Turns the rules of a project's own proxies into the key `paths`, or into a note where that is not possible.

import { posix } from "node:path"
import { hostsOf } from "./compose/links.ts"
import type { Compose, ComposeService } from "./compose/model.ts"
import { type ForwardedPath, type Plan, union } from "./plan.ts"
import { git, type Project } from "./project.ts"
import { developmentRules, type ProxyRule, reverseProxyRules } from "./proxy-settings.ts"

const manual = "see docs/deploy/host-names.md#paths"

/** For a front end that is only files: its development server forwards paths, and in production nothing would. */
export function withDevelopmentProxy(plan: Plan, frontend: Project): Plan {
  const rules = developmentRules(frontend)
  const isLocal = ({ host = "localhost" }: ProxyRule): boolean =>
    !host.includes(".") || /^(127\.|0\.0\.0\.0|host\.docker)/.test(host)
  const notes = rules.flatMap((rule) =>
    rule.prefix && isLocal(rule)
      ? []
      : `${rule.file} forwards ${rule.prefix || "requests"} ${isLocal(rule) ? "" : `to ${rule.host} `}in development only, so in production they would get this site's page or a 404. Call that server by its full URL, or deploy it here and list its paths in the regions; ${manual}`,
  )
  return withPaths(
    plan,
    rules.filter(isLocal).flatMap((rule) => pathOf(rule, undefined)),
    notes,
  )
}

/** For a service of a Compose file whose proxy divides one address between it and other services. */
export function withComposeProxy(
  plan: Plan,
  project: Project,
  { files }: Compose,
  web: ComposeService,
  others: readonly ComposeService[],
): Plan {
  if (others.length === 0) return plan
  const rules = reverseProxyRules(project)
  const rulesFor = (service: ComposeService): readonly ProxyRule[] =>
    rules.filter(({ host = "" }) => hostsOf(service).includes(host))
  const own = rulesFor(web)
  if (own.length > 0 && own.every(({ prefix }) => prefix !== "")) {
    const parts = union(
      own.map(({ prefix, strip }) => `${prefix ?? "some paths"}${strip ? " (with strip: true)" : ""}`),
    )
    const note = `${own[0]?.file} sends only ${parts.join(", ")} to ${web.name}. To keep one domain, deploy the front end as an application of its own, and list those paths in its regions; ${manual}`
    return withPaths(plan, [], [note])
  }
  const paths = others.flatMap((service) => rulesFor(service).flatMap((rule) => pathOf(rule, service.name)))
  const unread = [
    ...others.flatMap(rulesFor).flatMap(({ prefix, file }) => (prefix === undefined ? file : [])),
    ...files.filter((file) => project.read(file)?.includes("PathPrefix")),
  ]
  const notes = unread.map(
    (file) =>
      `${file} divides one address by rules that init cannot translate; list the paths of other applications in the front end's regions; ${manual}`,
  )
  return withPaths(plan, paths, notes)
}

const pathOf = ({ prefix, strip, file }: ProxyRule, service: string | undefined): readonly ForwardedPath[] =>
  prefix ? [{ prefix, strip, service, file }] : []

function withPaths(plan: Plan, found: readonly ForwardedPath[], notes: readonly string[]): Plan {
  const paths = [...(plan.paths ?? []), ...found].filter(
    ({ prefix }, at, all) => all.findIndex((one) => one.prefix === prefix) === at,
  )
  return { ...plan, ...(paths.length > 0 && { paths }), notes: union(plan.notes, notes) }
}

/** The application that serves a path: the only other one in the repository, or else a name for a new one. */
export const applicationBehind = (
  { service = "api" }: ForwardedPath,
  app: string,
  sibling?: string,
): string =>
  sibling ?? `${app.slice(0, 30)}-${service.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-")}`.slice(0, 40)

/** The steps without which the paths do not work. */
export const pathNotes = (
  { paths = [] }: Plan,
  app: string,
  sibling: string | undefined,
): readonly string[] =>
  [...Map.groupBy(paths, (path) => applicationBehind(path, app, sibling))].map(([other, own]) => {
    const caveat = own[0]?.service
      ? `If the image contains that file, remove the rule, because the name ${own[0].service} no longer resolves`
      : "If production calls that server by its full URL, remove paths"
    const deploy = sibling === undefined ? ` (in its folder: immunity init --app ${other})` : ""
    return `${own[0]?.file} forwards ${own.map(({ prefix }) => prefix).join(", ")} to another server, so the regions forward that to the application ${other}. Deploy it${deploy}, then run: immunity app share ${other} --with ${app}. ${caveat}`
  })

/** The name in the only other immunity.yaml of the working folder's repository. */
export function siblingApplication(read: (path: string) => string | undefined): string | undefined {
  const listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", ":/*immunity.yaml") ?? ""
  const [file, other] = listed.split("\0").filter((path) => posix.basename(path) === "immunity.yaml")
  return file === undefined || other ? undefined : /^app: *"?([a-z][a-z0-9-]*)/m.exec(read(file) ?? "")?.[1]
}
