import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { hasBrowserHeaders } from "../usage/client-ids.ts"
import type { Template } from "./path-templates.ts"
import { RecentMap } from "./recent-map.ts"
import { hashOf } from "./sightings.ts"

type Request = Pick<RequestHead, "method" | "target" | "headers">
export type Sender = Pick<Origin, "address" | "forwarded">

/** Consecutive failures of one endpoint, all from one client. `url` is undefined once they have differed. */
type Streak = { readonly client: number; url: number | undefined; count: number }

/** Clients are remembered per endpoint, so that visitors of a popular page never displace a webhook. */
const remembered = { endpoints: 500, clientsPerEndpoint: 16, urlsPerClient: 16 }

/** The first failures of a streak count, because other clients may be about to fail too. */
const countedFailures = 2

/**
 * Recognizes failures that say nothing about a release: one client keeps sending a request that has never worked for
 * it, and no other client fails at that endpoint. Clients and URLs are hashes, held in memory only.
 */
export class IsolatedFailures {
  /** By endpoint and client, the URLs that have worked. Undefined until anything has. */
  #successes: RecentMap<RecentMap<number[]>> | undefined
  #streaks: RecentMap<Streak> | undefined

  succeeded(request: Request, sender: Sender, template: Template | undefined): void {
    this.#successes ??= new RecentMap(remembered.endpoints)
    const [endpoint, client] = [endpointOf(request, template), authorOf(request, sender)]
    const clients =
      this.#successes.get(endpoint) ??
      this.#successes.set(endpoint, new RecentMap(remembered.clientsPerEndpoint))
    const urls = clients.get(client) ?? clients.set(client, [])
    if (urls.length >= remembered.urlsPerClient) return
    const url = hashOf(request.target)
    if (!urls.includes(url)) urls.push(url)
  }

  /** Records a failure, and returns whether it is isolated. */
  failed(request: Request, sender: Sender, template: Template | undefined): boolean {
    if (!this.#successes) return false
    const { url, count } = this.#extendStreak(request, clientOf(request, sender), template)
    if (count <= countedFailures) return false
    const urls = this.#successes.get(endpointOf(request, template))?.get(authorOf(request, sender))
    if (!urls) return true
    return url !== undefined && urls.length < remembered.urlsPerClient && !urls.includes(url)
  }

  #extendStreak(
    { method, target, headers }: Request,
    sender: number,
    template: Template | undefined,
  ): Streak {
    this.#streaks ??= new RecentMap(remembered.endpoints)
    // Credentials tell users behind one address apart. Successes ignore them, because they change over time.
    const client = hashOf(
      headerValue(headers, "authorization") ?? headerValue(headers, "cookie") ?? "",
      sender,
    )
    const [endpoint, url] = [hashOf(method, template?.hash ?? 0), hashOf(target)]
    const streak = this.#streaks.get(endpoint)
    if (streak?.client !== client) return this.#streaks.set(endpoint, { client, url, count: 1 })
    streak.count += 1
    if (streak.url !== url) streak.url = undefined
    return streak
  }
}

/** A fixed path has the same key before and after it gets a template. */
const endpointOf = ({ method, target }: Request, template: Template | undefined): number =>
  hashOf(method, template?.hash ?? hashOf(target.split("?", 1)[0] ?? ""))

/** Browsers send what the application's pages ask for, so a request that has worked for one should work for all. */
const authorOf = (request: Request, sender: Sender): number =>
  hasBrowserHeaders(request) ? 0 : clientOf(request, sender)

const clientOf = ({ headers }: Request, { address, forwarded }: Sender): number =>
  hashOf(headerValue(headers, "user-agent") ?? "", hashOf(forwarded?.client ?? address ?? ""))
