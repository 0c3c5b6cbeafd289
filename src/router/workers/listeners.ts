import { createServer, type Server, type Socket } from "node:net"
import { formatAddress, parseAddress } from "../../lib/address.ts"
import { errorText } from "../../lib/error-text.ts"
import { RpcError } from "../../protocol/errors.ts"
import { CertificateFolder } from "../tls/certificate-folder.ts"
import { Challenges } from "../tls/challenges.ts"
import { type Clients, entrypointOfRoute, portOf, sharedEntrypoint } from "./entrypoints.ts"
import type { InheritedSocket } from "./inherited-sockets.ts"
import type { TlsFiles } from "./secure-server.ts"

/** The address that a route asks for, and its former port where it accepts any. */
export type WantedListener = {
  readonly route: string
  readonly listen: string
  readonly port: number | undefined
  /** Without TLS, even if the router has a certificate. */
  readonly plain?: boolean
  /** Serves every route that has host names; while it cannot be opened, all others are. */
  readonly shared?: boolean
  /** It is left out if it cannot be opened. */
  readonly isOptional?: boolean
  /** Leaves IPv4 on the same port to another listener. */
  readonly ipv6Only?: boolean
}

type Listener = {
  readonly server: Server
  /** The address as the route asked for it. */
  listen: string
  /** The actual address, once the listener is open. */
  address: string
  readonly isSecure: boolean
  /** Cannot be opened a second time, so the listener stays open without a route. */
  readonly inherited: InheritedSocket | undefined
  /** The route that serves this listener's clients; undefined while there is none. */
  route: string | undefined
  /** Whether the host of each request chooses the route. */
  shared: boolean
}

/**
 * Listeners that are open for a table which is not applied yet; the change is applied as a whole or not at
 * all.
 */
export type Prepared = {
  /** Switches clients to the new table, and closes listeners that it does not name. */
  readonly commit: () => void
  readonly abandon: () => void
  /** The address of each route. */
  readonly addresses: ReadonlyMap<string, string>
  /** Why shared listeners cannot be opened, by name. */
  readonly failed: ReadonlyMap<string, string>
}

export type ListenersOptions = {
  readonly clients: Clients
  /** For addresses of routes. */
  readonly tls?: TlsFiles | undefined
  /** The folder with the certificates of host names. */
  readonly certificates?: string | undefined
  readonly inherited?: readonly InheritedSocket[] | undefined
}

/** The listening sockets of all routes. */
export class Listeners {
  readonly #clients: Clients
  readonly #tls: TlsFiles | undefined
  readonly #inherited: readonly InheritedSocket[]
  readonly #certificates: CertificateFolder | undefined
  readonly #challenges: Challenges | undefined
  #open: readonly Listener[] = []
  /** Where hosts with a certificate are served over TLS. */
  #httpsPort: number | undefined

  constructor({ clients, tls, certificates, inherited = [] }: ListenersOptions) {
    this.#certificates = certificates === undefined ? undefined : new CertificateFolder(certificates)
    this.#challenges = certificates === undefined ? undefined : new Challenges(certificates)
    this.#inherited = inherited
    this.#tls = tls
    this.#clients = clients
  }

  /** The current address of each route. */
  get addresses(): ReadonlyMap<string, string> {
    return new Map(
      this.#open.flatMap(({ route, address }) => (route === undefined ? [] : [[route, address] as const])),
    )
  }

  /** Opens missing listeners. Throws a RpcError that names an address in use. */
  async prepare(wanted: readonly WantedListener[]): Promise<Prepared> {
    if (wanted.some(({ shared }) => shared))
      await Promise.all([this.#certificates?.watch(), this.#challenges?.certificates.watch()])
    const next: Assigned[] = []
    const fresh: Listener[] = []
    const free = new Set(this.#open)
    const failed = new Map<string, string>()
    const isMissing = (want: WantedListener, isCandidate: (listener: Listener) => boolean): boolean => {
      const same = [...free].find((one) => isCandidate(one) && serves(one, want, this.#isSecure(want)))
      if (!same) return true
      free.delete(same)
      next.push(assigned(same, want))
      return false
    }
    try {
      // Existing listeners are assigned first, so that routes can exchange their addresses; one that its route
      // still needs stays with it.
      const missing = wanted
        .filter((want) => isMissing(want, ({ route }) => route === want.route))
        .filter((want) => isMissing(want, () => true))
      for (const want of missing) {
        try {
          const listener = await this.#listen(want)
          fresh.push(listener)
          next.push(assigned(listener, want))
        } catch (error) {
          if (want.isOptional) continue
          if (!want.shared) throw error
          failed.set(want.route, errorText(error))
        }
      }
    } catch (error) {
      for (const listener of fresh) listener.server.close()
      throw error
    }
    return {
      addresses: new Map(next.map(({ listener, route }) => [route, listener.address])),
      failed,
      commit: () => {
        for (const { listener, ...now } of next) Object.assign(listener, now)
        // Clients may wait there already, so these accept only now that they have a route.
        for (const { server, inherited } of fresh) if (inherited) server.listen(inherited.handle)
        const kept = next.map(({ listener }) => listener)
        const closing = this.#open.filter((listener) => !kept.includes(listener))
        this.#open = [...kept, ...closing.filter(({ inherited }) => inherited)]
        const https = kept.find(({ shared, isSecure }) => shared && isSecure)
        this.#httpsPort = https && portOf(https.address)
        for (const listener of closing) {
          listener.route = undefined
          if (!listener.inherited) listener.server.close()
        }
        if (closing.length > 0) this.#clients.onClosed()
      },
      abandon: () => {
        for (const listener of fresh) listener.server.close()
      },
    }
  }

  /** Accepts no new clients; connected ones may finish. */
  close(): void {
    for (const { server } of this.#open) server.close()
  }

  async #listen(want: WantedListener): Promise<Listener> {
    const { route, listen, port, shared = false } = want
    const wanted = parseAddress(listen)
    if (!wanted) throw new RpcError("invalid", `route ${route} cannot listen at ${listen}`)
    const { host } = wanted
    // Asks for the former port first, which another program may have taken while the router was down.
    const ports = wanted.port === 0 && port !== undefined ? [port, 0] : [wanted.port]
    let problem: unknown
    for (const attempt of ports) {
      const isSecure = this.#isSecure(want)
      const server = isSecure
        ? await this.#secureServer(shared)
        : createServer({ allowHalfOpen: true, noDelay: true })
      const address = formatAddress({ host, port: attempt })
      const inherited = this.#inherited.find((one) => one.address === address)
      const listener: Listener = { server, listen, address, isSecure, inherited, shared, route: undefined }
      // Set before binding: on a shared socket, the first client may arrive together with the event
      // `listening`.
      server.on(isSecure ? "secureConnection" : "connection", (socket: Socket) =>
        this.#connected(socket, listener),
      )
      try {
        if (!inherited)
          listener.address = formatAddress({ host, port: await bind(server, host, attempt, want.ipv6Only) })
        server.on("error", () => undefined)
        return listener
      } catch (error) {
        problem = error
      }
    }
    const because = errorText(problem)
    const remedy = isForbidden(problem) ? forbidden(wanted.port) : "free the port or choose another"
    throw new RpcError(
      "address-in-use",
      `${shared ? `${route} for host names` : `route ${route}`} cannot listen at ${listen}: ${because}; ${remedy}`,
    )
  }

  #isSecure({ plain, shared }: WantedListener): boolean {
    return plain !== true && (shared === true || this.#tls !== undefined)
  }

  /** Loaded on demand, so that a router without TLS starts faster. */
  async #secureServer(shared: boolean): Promise<Server> {
    if (shared) {
      if (!this.#certificates || !this.#challenges) throw new Error("this router has no certificate folder")
      const { createNamedServer } = await import("../tls/named-server.ts")
      return createNamedServer(this.#certificates, this.#challenges.certificates)
    }
    if (!this.#tls) throw new Error("this router has no certificate")
    const { createSecureServer } = await import("./secure-server.ts")
    return createSecureServer(this.#tls)
  }

  #connected(socket: Socket, listener: Listener): void {
    const { address, isSecure } = listener
    const entrypoint = listener.shared
      ? sharedEntrypoint(
          { address, isSecure },
          this.#clients,
          () => listener.shared && listener.route !== undefined,
          this.#certificates,
          this.#challenges,
          () => this.#httpsPort,
        )
      : entrypointOfRoute({ address, isSecure }, this.#clients, () =>
          listener.shared ? undefined : listener.route,
        )
    this.#clients.accept(socket, entrypoint)
  }
}

const isForbidden = (problem: unknown): boolean => (problem as NodeJS.ErrnoException).code === "EACCES"
const forbidden = (port: number): string =>
  `allow it with sysctl net.ipv4.ip_unprivileged_port_start=${port}, or choose port 1024 or higher`

type Assigned = Pick<WantedListener, "listen" | "route"> & {
  readonly shared: boolean
  readonly listener: Listener
}

const assigned = (listener: Listener, { route, listen, shared = false }: WantedListener): Assigned => ({
  listener,
  route,
  listen,
  shared,
})

/**
 * A fixed address can pass to any route; a port that was chosen belongs to its route. With TLS, shared
 * listeners have other certificates.
 */
const serves = (listener: Listener, { route, listen, shared = false }: WantedListener, isSecure: boolean) =>
  listener.isSecure === isSecure &&
  (!isSecure || listener.shared === shared) &&
  (listener.address === listen || (listener.listen === listen && listener.route === route))

function bind(server: Server, host: string, port: number, ipv6Only = false): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once("error", reject)
    server.listen({ host, port, ipv6Only, backlog: 1_024 }, () => {
      server.removeListener("error", reject)
      const address = server.address()
      resolve(typeof address === "object" && address ? address.port : port)
    })
  })
}
