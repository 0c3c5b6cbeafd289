import { hashOf } from "./sightings.ts"

/** A path with its variable parts replaced: `/products/:id`, `/assets/*.js`. */
export class Template {
  readonly name: string
  readonly hash: number
  readonly depth: number
  readonly children = new Map<string, Template>()
  /** Segments that followed this one and are not frequent enough for a template yet. */
  readonly candidates = new Map<string, number>()
  /** The root and prefixes such as `/api/v1` have many fixed routes below them. */
  readonly isPrefix: boolean
  /** Segments below it identify users or contain secrets. */
  readonly isSensitive: boolean
  /** So many different words followed it that they are values. */
  isVariable = false
  /** Prompt responses in a row; see `EndpointTracker`. */
  promptResponses = 0
  /** A GET request for exactly this name, without a query, has succeeded. */
  worksAsWritten = false

  constructor(parent: Template | undefined, segment: string) {
    this.name = parent ? `${parent.name}/${segment}` : ""
    this.hash = hashOf(this.name)
    this.depth = parent ? parent.depth + 1 : 0
    this.isPrefix = !parent || prefix.test(segment)
    this.isSensitive = sensitive.test(segment)
  }
}

const limits = { templates: 1_000, depth: 8, candidates: 200, wordsBelowPrefix: 100, words: 20, sightings: 3 }

const prefix = /^(api|rest|rpc|trpc|admin|v\d{1,2})$/
const sensitive =
  /^(u|people|staff|(user|profile|member|author|customer|patient|employee|org|team|tenant|key|secret|share)s?|(account|person|contact|client|owner|student|teacher|doctor|candidate|speaker|friend|follower)s)$|token|reset|invit|verif|confirm|unsubscribe|activat/i
const action = /^(|me|new|edit|list|search|settings|password|register|(log|sign)[-_]?(in|out|up))$/i
/** Up to three words in kebab, snake or camel case, or a version. Slugs, hashes and tokens look different. */
const words = /^(?:[._]?[A-Za-z][a-z]{0,15}(?:[-_][a-z]{1,15}|[A-Z][a-z]{1,15}){0,2}|v\d{1,2}|oauth2|2fa|)$/
const page = /\.(?:html?|php|aspx?|jsp|json|xml|txt)$/
const file =
  /\.(m?js|css|map|wasm|png|jpe?g|gif|svg|webp|avif|ico|woff2?|[ot]tf|mp[34]|webm|pdf|zip|gz|csv|html?|json|xml|txt)$/

/**
 * Learns path templates from traffic, in bounded memory. A word becomes part of a template only after several
 * requests found something there, so scanners' guesses and one-time links never do.
 */
export class PathTemplates {
  readonly #root = new Template(undefined, "")
  #size = 0

  get isFull(): boolean {
    return this.#size >= limits.templates || this.#root.children.size >= limits.wordsBelowPrefix
  }

  /** Undefined for a path that has no template yet. */
  find(target: string): Template | undefined {
    return this.#walk(target, false)
  }

  /** Records that the application knows this path. */
  learn(target: string): Template | undefined {
    return this.#walk(target, true)
  }

  /** Records a gRPC method that succeeded. Its path has no variable parts. */
  learnMethod(target: string): Template | undefined {
    if (!/^\/[\w.]{1,200}\/\w{1,100}$/.test(target)) return undefined
    let node = this.#root
    for (const segment of target.slice(1).split("/")) {
      if (!node.children.has(segment) && this.#size >= limits.templates) return undefined
      node = node.children.get(segment) ?? this.#insert(node, segment)
    }
    return node
  }

  #walk(target: string, learns: boolean): Template | undefined {
    const query = target.indexOf("?")
    const end = query === -1 ? target.length : query
    let node = this.#root
    for (let from = 1; from <= end && node.depth < limits.depth; ) {
      const slash = target.indexOf("/", from)
      const to = slash === -1 || slash > end ? end : slash
      const segment = target.slice(from, to)
      let next = node.children.get(segment)
      if (!next) {
        const key = keyOf(node, segment)
        next = node.children.get(key) ?? (learns ? this.#add(node, key) : undefined)
      }
      if (!next) return undefined
      node = next
      from = to + 1
    }
    return node
  }

  #add(parent: Template, key: string): Template | undefined {
    if (this.#size >= limits.templates) return undefined
    const { candidates, children } = parent
    // A copy, because a slice would keep the whole request head in memory.
    const segment = Buffer.from(key, "latin1").toString("latin1")
    if (!isPlaceholder(segment)) {
      if (candidates.size >= limits.candidates) candidates.clear()
      const sightings = (candidates.get(segment) ?? 0) + 1
      candidates.set(segment, sightings)
      if (!parent.isPrefix && !action.test(segment) && candidates.size > limits.words)
        return this.#makeVariable(parent)
      if (sightings < limits.sightings || children.size >= limits.wordsBelowPrefix) return undefined
    }
    return this.#insert(parent, segment)
  }

  #insert(parent: Template, segment: string): Template {
    const template = new Template(parent, segment)
    parent.children.set(segment, template)
    this.#size += 1
    return template
  }

  #makeVariable(parent: Template): undefined {
    parent.isVariable = true
    parent.candidates.clear()
    for (const [segment, child] of parent.children)
      if (!isPlaceholder(segment) && !action.test(segment)) {
        parent.children.delete(segment)
        this.#size -= sizeOf(child)
      }
  }
}

const sizeOf = ({ children }: Template): number =>
  [...children.values()].reduce((sum, child) => sum + sizeOf(child), 1)

const isPlaceholder = (key: string): boolean => key === "" || key === ":id" || key.startsWith("*")

function keyOf(parent: Template, segment: string): string {
  const hasDot = segment.includes(".")
  const isFixed = parent.isVariable || parent.isSensitive ? action : words
  if (isFixed.test(hasDot ? segment.replace(page, "") : segment)) return segment
  const extension = hasDot ? file.exec(segment)?.[1] : undefined
  return extension === undefined ? ":id" : `*.${extension}`
}
