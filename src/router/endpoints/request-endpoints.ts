import type { RequestHead } from "../http/request-head.ts"
import { RecordedBody } from "../proxy/recorded-body.ts"
import { pathOf } from "../skew/assets.ts"
import {
  maxBatch,
  maxOperationBytes,
  type Operation,
  operationsInBody,
  operationsInQuery,
} from "./operations.ts"
import type { PathTemplates, Template } from "./path-templates.ts"
import type { Call } from "./visits.ts"

/** Of the POST requests to a path without known operations, the first few are searched, and then one in so many. */
const searched = { first: 8, every: 64 }

/** The endpoints of one request: that of its path, or those of the GraphQL, JSON-RPC or tRPC calls in it. */
export class RequestEndpoints {
  /** The endpoint for which the response counts; that of the path for a batch. */
  template: Template | undefined
  calls: readonly Call[]
  isGraphql = false
  readonly isTrpcBatch: boolean
  readonly #templates: PathTemplates
  readonly #target: string
  #body: RecordedBody | undefined

  constructor(templates: PathTemplates, request: RequestHead) {
    const { method, target } = request
    const template = templates.find(target)
    const isWrite = method !== "GET" && method !== "HEAD" && method !== "OPTIONS"
    this.#templates = templates
    this.#target = target
    this.template = template
    this.calls = [{ template, isWrite: isWrite && !(method === "POST" && template?.namesRead) }]
    this.isTrpcBatch = template?.parent?.isTrpc === true && /[?&]batch=1/.test(target)
    if (!template) return
    if (this.isTrpcBatch && template.name.endsWith(":id")) this.#setProcedures(request, isWrite)
    else if (method === "GET" && template.hasOperations) this.#setOperations(operationsInQuery(target))
    else if (method === "POST" && mayHaveOperations(template))
      this.#body = new RecordedBody(maxOperationBytes)
  }

  /** Includes a template that was learned from this request's own response. */
  knownTemplate(): Template | undefined {
    return this.template ?? this.#templates.find(this.#target)
  }

  templateOf(target: string): Template | undefined {
    return this.#templates.find(target)
  }

  requestContent(content: Buffer): void {
    this.#body?.record(content)
  }

  requestEnded(): void {
    const text = this.#body?.text
    this.#body = undefined
    if (text) this.#setOperations(operationsInBody(text))
  }

  #setOperations(operations: readonly Operation[]): void {
    const path = this.template
    if (!path || operations.length === 0) return
    path.hasOperations = true
    this.isGraphql = operations.some(({ isGraphql }) => isGraphql)
    this.calls = operations.map(({ name, isWrite }) => ({
      template: this.#templates.learnOperation(path, name),
      isWrite,
    }))
    if (operations.length === 1) this.template = this.calls[0]?.template ?? path
  }

  /** A batch lists its procedures in the last segment of the path. */
  #setProcedures(request: RequestHead, isWrite: boolean): void {
    const path = pathOf(request)
    const base = path.slice(0, path.lastIndexOf("/") + 1)
    const names = path.slice(base.length).split(/,|%2C/i, maxBatch)
    this.calls = names.map((name) => ({ template: this.#templates.learn(base + name), isWrite }))
  }
}

function mayHaveOperations(template: Template): boolean {
  template.posts += 1
  return template.hasOperations || template.posts <= searched.first || template.posts % searched.every === 0
}
