import { endpointWords } from "../../core/model/word-lists.ts"

/** A GraphQL or JSON-RPC operation, which is an endpoint of its own. */
export type Operation = { readonly name: string; readonly isWrite: boolean; readonly isGraphql: boolean }

/** A longer request body counts for the endpoint of its path. */
export const maxOperationBytes = 32 * 1024
export const maxBatch = 10

/** The operations in a request body; none if it is neither GraphQL nor JSON-RPC. */
export function operationsInBody(body: string): readonly Operation[] {
  // Common clients put the name first, which spares parsing the query and its variables.
  const name = /^\{"operationName":"(\w{1,64})"/.exec(body)?.[1]
  if (name !== undefined && !body.includes('"persistedQuery"') && body.includes('"query":"'))
    return named(name, body.includes(`mutation ${name}`), true)
  if (!/"(?:query|operationName|jsonrpc)"/.test(body)) return []
  try {
    const parsed: unknown = JSON.parse(body)
    return Array.isArray(parsed) ? parsed.slice(0, maxBatch).flatMap(operationOf) : operationOf(parsed)
  } catch {
    return []
  }
}

/** The operation of a GraphQL request by GET. */
export function operationsInQuery(target: string): readonly Operation[] {
  const parameters = new URLSearchParams(target.slice(target.indexOf("?") + 1))
  const call = { query: parameters.get("query"), operationName: parameters.get("operationName") }
  return operationOf(call).map((operation) => ({ ...operation, isWrite: false }))
}

/** Where the protocol does not say whether a call changes anything, its name usually does. */
export const namesRead = (name: string): boolean => endpointWords.read.pattern.test(name)

function operationOf(call: unknown): readonly Operation[] {
  if (typeof call !== "object" || call === null) return []
  const { jsonrpc, method, query, operationName } = call as Readonly<Record<string, unknown>>
  if (jsonrpc !== undefined && typeof method === "string")
    return named(method.replaceAll("/", "."), !namesRead(method), false)
  const chosen = typeof operationName === "string" && operationName !== "" ? operationName : undefined
  // A persisted query comes without its text.
  if (typeof query !== "string") return chosen === undefined ? [] : named(chosen, !namesRead(chosen), true)
  if (chosen !== undefined) return named(chosen, query.includes(`mutation ${chosen}`), true)
  const [, type, name, firstField] = definition.exec(query.slice(0, 2_000)) ?? []
  return named(name ?? firstField ?? "", type === "mutation", true)
}

/** The first operation of a document, and its first field, which names an anonymous one. */
const definition = /(?:^\s*|\b(query|mutation|subscription)\b\s{0,20}(\w{1,64})?[^{]{0,500})\{\s{0,99}(\w+)/

const named = (name: string, isWrite: boolean, isGraphql: boolean): readonly Operation[] =>
  /^[A-Za-z_][\w.-]{0,63}$/.test(name) && !/\d{4}/.test(name) ? [{ name, isWrite, isGraphql }] : []
