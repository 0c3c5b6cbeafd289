import { namesTelemetry } from "../../core/model/visits.ts"
import { parentAfter, segmentName } from "../../core/responses/endpoint-name.ts"
import * as segments from "../../core/responses/path-segments.ts"
import { copyOf } from "./copy-of.ts"
import { namesRead } from "./operations.ts"
import { hashOf } from "./sightings.ts"
import { TenantSections } from "./tenant-sections.ts"

/** A path with its variable parts replaced: `/products/:id`, `/assets/*.js`, `/graphql#AddToCart`. */
export class Template {
  readonly name: string
  readonly hash: number
  readonly depth: number
  readonly parent: Template | undefined
  readonly children = new Map<string, Template>()
  /** Segments that followed this one and are not frequent enough for a template yet. */
  readonly candidates = new Map<string, number>()
  /** Segments below it identify users or contain secrets. */
  readonly isSensitive: boolean
  /** Segments below it are tRPC procedures. */
  readonly isTrpc: boolean
  readonly isFile: boolean
  readonly isTelemetry: boolean
  /** Its name says that a POST only reads. */
  readonly namesRead: boolean
  /** The root and prefixes such as `/api/v1` or `/en` have many fixed routes below them. */
  isPrefix: boolean
  /** So many different words followed it that they are values. */
  isVariable = false
  /** Its requests name GraphQL or JSON-RPC operations. */
  hasOperations: boolean
  /** POST requests during rollouts, of which a few are searched for operations. */
  posts = 0
  /** Prompt responses in a row; see `EndpointTracker`. */
  promptResponses = 0
  /** A GET request for exactly this name, without a query, has succeeded. */
  worksAsWritten = false

  constructor(parent: Template | undefined, segment: string) {
    const isOperation = segment.startsWith("#")
    this.name = parent ? `${parent.name}${isOperation ? "" : "/"}${segment}` : ""
    this.hash = hashOf(this.name)
    this.depth = parent ? parent.depth + 1 : 0
    this.parent = parent
    const { isPrefix, isSensitive, isTrpc } = parentAfter(parent, segment)
    this.isSensitive = isSensitive
    this.isTrpc = isTrpc
    this.isFile = segments.staticFile.test(segment)
    this.isTelemetry = namesTelemetry(this.name)
    this.namesRead = namesRead(`/${segment}`)
    this.isPrefix = isPrefix
    this.hasOperations = !isOperation && /graphql|gql/i.test(segment)
  }
}

const limits = {
  templates: 1_000,
  depth: 8,
  candidates: 200,
  wordsBelowPrefix: 100,
  words: 20,
  sightings: 3,
  locales: 4,
  siteRoutes: 4,
}

/**
 * Learns path templates from traffic, in bounded memory. A word becomes part of a template only after several
 * requests found something there, so scanners' guesses and one-time links never do.
 */
export class PathTemplates {
  readonly #root = new Template(undefined, "")
  readonly #tenants = new TenantSections()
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

  /** Records a call of an operation at this path. Undefined until it has been called several times. */
  learnOperation(path: Template, name: string): Template | undefined {
    const key = `#${name}`
    const known = path.children.get(key)
    if (known || this.#size >= limits.templates || path.children.size >= limits.wordsBelowPrefix) return known
    return sight(path, key) < limits.sightings ? undefined : this.#insert(path, copyOf(key))
  }

  #walk(target: string, learns: boolean): Template | undefined {
    const query = target.indexOf("?")
    const end = query === -1 ? target.length : query
    let node = this.#root
    for (let from = 1; from <= end && node.depth < limits.depth; ) {
      const slash = target.indexOf("/", from)
      const to = slash === -1 || slash > end ? end : slash
      const segment = target.slice(from, to)
      let next =
        from === 1 && to < end && (learns || !this.#tenants.isEmpty)
          ? this.#belowRoot(segment, target.slice(to + 1, end), learns)
          : node.children.get(segment)
      if (!next) {
        // A full prefix treats further words as values, such as tenants beyond the first.
        const key = segmentName(node, segment, node.children.size >= limits.wordsBelowPrefix)
        next = node.children.get(key) ?? (learns ? this.#add(node, key) : undefined)
      }
      if (!next) return undefined
      node = next
      from = to + 1
    }
    return node
  }

  #belowRoot(first: string, rest: string, learns: boolean): Template | undefined {
    const { children } = this.#root
    const slash = rest.indexOf("/")
    const second = slash === -1 ? rest : rest.slice(0, slash)
    if (learns) this.#tenants.learn(first, second)
    if (!this.#tenants.has(first, second)) return children.get(first)
    return children.get(":tenant") ?? this.#insert(this.#root, ":tenant")
  }

  #add(parent: Template, key: string): Template | undefined {
    if (this.#size >= limits.templates) return undefined
    const segment = copyOf(key)
    if (isPlaceholder(segment)) return this.#insert(parent, segment)
    const sightings = sight(parent, segment)
    if (!parent.isPrefix && isBasePath(parent, segment)) {
      parent.isPrefix = true
      parent.isVariable = false
    } else if (!parent.isPrefix && !segments.action.test(segment) && parent.candidates.size > limits.words) {
      if (hasTwin(parent)) parent.isPrefix = true
      else this.#makeVariable(parent)
      return undefined
    }
    if (sightings < limits.sightings || parent.children.size >= limits.wordsBelowPrefix) return undefined
    return parent.isPrefix && segments.isLocale(segment)
      ? this.#addLocale(parent, segment)
      : this.#insert(parent, segment)
  }

  #insert(parent: Template, segment: string): Template {
    const template = new Template(parent, segment)
    parent.children.set(segment, template)
    this.#size += 1
    return template
  }

  /** Further locales share one placeholder, so that their copies of each route crowd out nothing. */
  #addLocale(parent: Template, locale: string): Template {
    if ([...parent.children.keys()].filter(segments.isLocale).length < limits.locales)
      return this.#insert(parent, locale)
    const shared = parent.children.get(":locale") ?? this.#insert(parent, ":locale")
    parent.children.set(locale, shared)
    return shared
  }

  #makeVariable(parent: Template): void {
    parent.isVariable = true
    parent.candidates.clear()
    for (const [segment, child] of parent.children)
      if (!isPlaceholder(segment) && !segments.action.test(segment) && !segment.startsWith("#")) {
        parent.children.delete(segment)
        this.#size -= sizeOf(child)
      }
  }
}

/** Returns how often this word has followed the template. */
function sight({ candidates }: Template, word: string): number {
  if (candidates.size >= limits.candidates) candidates.clear()
  const sightings = (candidates.get(word) ?? 0) + 1
  candidates.set(sightings === 1 ? copyOf(word) : word, sightings)
  return sightings
}

/** `latest`: the word that has just followed the template. */
const isBasePath = ({ candidates, isSensitive }: Template, latest: string): boolean =>
  !isSensitive &&
  segments.siteRoute.test(latest) &&
  [...candidates.keys()].filter((word) => segments.siteRoute.test(word)).length >= limits.siteRoutes

/** Whether a sibling is followed by mostly the same words, as two tenants are. */
function hasTwin(template: Template): boolean {
  const words = [...template.candidates.keys()]
  return [...(template.parent?.children.values() ?? [])].some(
    (sibling) =>
      sibling !== template && 2 * words.filter((word) => sibling.candidates.has(word)).length >= words.length,
  )
}

const sizeOf = ({ children }: Template): number =>
  [...new Set(children.values())].reduce((sum, child) => sum + sizeOf(child), 1)

const isPlaceholder = (key: string): boolean => key === "" || key === ":id" || key.startsWith("*")
