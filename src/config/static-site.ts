import { posix } from "node:path"
import { type Static, Type } from "typebox"
import type { Policy } from "../core/model/policy.ts"
import { staticSite } from "../ports/builder.ts"
import { maybe, strict } from "./values.ts"

const root = Type.String({
  pattern: "^(?!/)(?!(.*/)?\\.\\.(/|$))[\\p{L}\\p{N} ._@/-]{1,200}$",
  description: "a folder of the project such as dist, or . for all of it",
})

export const StaticSchema = Type.Union([
  root,
  Type.Object(
    {
      root,
      // It becomes an argument of the start command, so it has no shell syntax.
      fallback: maybe(
        Type.String({
          pattern: "^(\\.?/)?\\w[\\w./-]{0,200}$",
          description: "a page such as index.html, or none",
        }),
      ),
      image: maybe(
        Type.String({
          pattern: "^\\w[\\w.:/@-]{0,300}$",
          description: "a base image with Node.js such as node:24-alpine",
        }),
      ),
    },
    strict,
  ),
])

/** Makes the build add a web server, and instances start it. */
export function withStaticSite(policy: Policy, declared: Static<typeof StaticSchema> | undefined): Policy {
  if (declared === undefined) return policy
  const site: Exclude<typeof declared, string> = typeof declared === "string" ? { root: declared } : declared
  const { build, run } = policy
  const folder = posix.join(site.root, ".")
  const fallback = site.fallback === undefined ? "" : ` ${site.fallback.replace(/^\.?\//, "")}`
  return {
    ...policy,
    build: {
      ...build,
      ...(runsCommands(policy)
        ? { static: folder }
        : { output: posix.join(build.output, folder), static: "." }),
      ...(site.image === undefined ? {} : { env: { ...build.env, [staticSite.imageVariable]: site.image } }),
    },
    run: { ...run, start: `node ${staticSite.server}${fallback}` },
  }
}

/** Commands run in the artifact and may need any file of the project; otherwise it holds only the site. */
const runsCommands = ({ tests, hooks = [], releaseCommand, processes, schedules }: Policy): boolean =>
  [...tests, ...hooks].some((one) => "command" in one) ||
  releaseCommand !== undefined ||
  processes !== undefined ||
  schedules !== undefined
