import { type TObject, Type } from "typebox"
import { Value } from "typebox/value"
import { permit } from "../access.ts"
import type { Api } from "../api.ts"
import { check } from "../check.ts"
import { commands } from "../contract/commands.ts"
import type { Definition } from "../contract/definition.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { type CommandRequest, executeCommand } from "./submit.ts"

type Fields = Readonly<Record<string, string>>

const FormBody = Type.Record(Type.String(), Type.String())
const tabsWithForms = ["configuration", "settings", "record"]

/** Executes a form's command and redirects to its page. The token and the origin are already checked. */
export function formRoute(api: Api, parts: ApiParts): void {
  api.post<{ Params: { app: string; verb: string } }>(
    "/a/:app/do/:verb",
    { config: { role: "look" } },
    async (request, reply) => {
      const { app, verb } = request.params
      const { by = "", tab = "", ...fields } = check(FormBody, request.body)
      const command = commandOf(app, verb, fields)
      permit(request, parts, command.definition.role, app)
      await executeCommand(parts, request, command, by)
      const page = tabsWithForms.includes(tab)
        ? `/${tab}`
        : fields.rollout
          ? `/r/${Number(fields.rollout)}`
          : ""
      return reply.redirect(`/a/${parts.engine.names.present(app)}${page}`, 303)
    },
  )
}

function commandOf(
  app: string,
  verb: string,
  { rollout = "", lock = "", path = "", ...fields }: Fields,
): CommandRequest {
  const name = { remove: "remove-app", resume: rollout ? "resume-rollout" : "resume" }[verb] ?? verb
  const definition = Object.entries<Definition>(commands).find(([known]) => known === name)?.[1]
  if (definition?.label === undefined) throw new ApiError("not-found", `unknown command ${verb.slice(0, 40)}`)
  const { body } = definition
  return {
    definition,
    place: { app, n: rollout, id: lock, region: fields.region ?? "", name: "", server: "", hash: "" },
    body: check(body, Value.Convert(body, nested(body, { paths: path, ...fields }))),
  }
}

/** `sizes.web=2` becomes `{ sizes: { web: "2" } }`. A list gets one item, and empty fields are absent. */
function nested({ properties }: TObject, fields: Fields): Record<string, unknown> {
  const filled = Object.entries(fields).filter(([, value]) => value !== "")
  return Object.fromEntries(
    Object.entries(properties).flatMap(([name, schema]) => {
      const inner = filled
        .filter(([field]) => field.startsWith(`${name}.`))
        // Browsers submit every line break as CRLF.
        .map(([field, value]) => [field.slice(name.length + 1), value.replaceAll("\r\n", "\n")])
      const value = inner.length > 0 ? Object.fromEntries(inner) : fields[name]
      return value ? [[name, Type.IsArray(schema) ? [value] : value]] : []
    }),
  )
}
