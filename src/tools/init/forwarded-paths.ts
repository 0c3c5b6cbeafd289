// Turns the rules of a development server's proxy into the key `paths`, or into a note where that is not possible.

import { posix } from "node:path"
import { type ForwardedPath, type Plan, union } from "./plan.ts"
import { git, type Project } from "./project.ts"
import { developmentRules, type ProxyRule } from "./proxy-settings.ts"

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
  const paths = rules
    .filter(isLocal)
    .flatMap(({ prefix, strip, file }): ForwardedPath | readonly [] =>
      prefix ? { prefix, strip, file } : [],
    )
    .filter(({ prefix }, at, all) => all.findIndex((one) => one.prefix === prefix) === at)
  return { ...plan, ...(paths.length > 0 && { paths }), notes: union(plan.notes, notes) }
}

/** The application that serves the paths: the only other one in the repository, or else a name for a new one. */
export const applicationBehind = (app: string, sibling?: string): string =>
  sibling ?? `${app.slice(0, 30)}-api`

/** The steps without which the paths do not work. */
export function pathNotes({ paths = [] }: Plan, app: string, sibling: string | undefined): readonly string[] {
  const other = applicationBehind(app, sibling)
  const deploy = sibling === undefined ? ` (in its folder: immunity init --app ${other})` : ""
  return paths
    .slice(0, 1)
    .map(
      ({ file }) =>
        `${file} forwards ${paths.map(({ prefix }) => prefix).join(", ")} to another server, so the regions forward that to the application ${other}. Deploy it${deploy}, then run: immunity app share ${other} --with ${app}. If production calls that server by its full URL, remove paths`,
    )
}

/** The name in the only other immunity.yaml of the working folder's repository. */
export function siblingApplication(read: (path: string) => string | undefined): string | undefined {
  const listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", ":/*immunity.yaml") ?? ""
  const [file, other] = listed.split("\0").filter((path) => posix.basename(path) === "immunity.yaml")
  return file === undefined || other ? undefined : /^app: *"?([a-z][a-z0-9-]*)/m.exec(read(file) ?? "")?.[1]
}
