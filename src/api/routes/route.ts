import { type TObject, type TOptional, type TString, Type } from "typebox"
import type { Role } from "../../core/model/permissions.ts"
import type { PathParameters } from "../contract/definition.ts"
import type { Operation, Token } from "../contract/operation.ts"
import { Problem } from "../contract/views.ts"

declare module "fastify" {
  interface FastifyContextConfig {
    /** See `Operation`. */
    token?: Token | undefined
    role?: Role | undefined
  }
}

type BodyOf<Of extends Operation> = Of extends { readonly body: TObject } ? Pick<Of, "body"> : object
type QueryOf<Of extends Operation> = TObject<Record<keyof Of["query"] & string, TOptional<TString>>>

/**
 * An operation as Fastify takes it: the same schema checks the body of a request and describes it in the OpenAPI
 * document.
 */
export function routeOf<Of extends Operation>(operation: Of) {
  const { method, path, summary, response = {}, query, type = "application/json", status = 200 } = operation
  const body = (operation.body && { body: operation.body, security: [{ token: [] }] }) as BodyOf<Of>
  const fields = Object.entries(query ?? {}).map(([name, description]) => [
    name,
    Type.Optional(Type.String({ description })),
  ])
  return {
    method,
    url: path.replaceAll(/\{(\w+)\}/g, ":$1"),
    config: { token: operation.token, role: operation.role },
    schema: {
      summary,
      params: Type.Object(
        Object.fromEntries([...path.matchAll(/\{(\w+)\}/g)].map(([, name = ""]) => [name, Type.String()])),
      ) as TObject<Record<keyof PathParameters, TString>>,
      ...body,
      querystring: Type.Object(Object.fromEntries(fields)) as QueryOf<Of>,
      response: {
        [status]: { description: "done", content: { [type]: { schema: response } } },
        default: {
          description: "The request was rejected; the body gives the reason",
          content: { "application/problem+json": { schema: Problem } },
        },
      },
    },
  }
}
