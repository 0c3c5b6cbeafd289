// Connects the groups of a throwaway environment. Each has a network without a way out, in which gateways have the
// names of the services.
import { existsSync } from "node:fs"
import { extname, join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { namesOf } from "../../core/model/services.ts"
import { keyIn } from "../../installation/folders.ts"
import type { GroupEngine } from "../../ports/group-engine.ts"
import { type GroupParts, hostOf } from "../../providers/compute/index.ts"
import { dockerEngine, groupEngine } from "../../providers/containers/index.ts"
import { withOwnNode } from "../../providers/containers/own-node.ts"
import type { PlacedService } from "./declared-services.ts"
import { declaredSocket, type Route, sharedInside, sumOfCounters } from "./gateway.ts"
import { engineRoutes } from "./routes.ts"
import { serviceHost } from "./stand-ins.ts"
import { ThrowawayUnavailable } from "./unavailable.ts"

type Isolation = NonNullable<GroupParts["isolation"]>
type Group = Parameters<Isolation["connect"]>[0]
type Gateway = { readonly names: readonly string[]; readonly routes: readonly Route[] }
type Place = {
  readonly dir: string
  readonly engine: string
  readonly shared: string
  readonly hasNetwork?: boolean | undefined
}

const startTimeoutMs = 60_000
/** The name of the gateway with the servers that stand in for external ones. */
const standInHost = "immunity-stand-ins"

export class GroupIsolation implements Isolation {
  readonly standIn: Isolation["standIn"]
  readonly hasNetwork: Isolation["hasNetwork"]
  /** The loopback address of a stand-in would lead to the container itself. */
  readonly redirect = (value: string): string => value.replaceAll(serviceHost, standInHost)
  /** By instance: the socket of the gateway behind which it runs, and its port. */
  readonly entrances = new Map<string, readonly [entrance: string, port: number]>()
  readonly #place: Place
  readonly #engine: GroupEngine
  readonly #gateways: readonly Gateway[]
  readonly #containers: string[] = []
  #count = 0

  constructor(
    place: Place,
    declared: readonly PlacedService[],
    hasStandIns: boolean,
    standIn: Isolation["standIn"],
  ) {
    this.standIn = standIn
    this.hasNetwork = place.hasNetwork
    this.#place = place
    this.#engine = groupEngine(place.engine, keyIn(place.dir))
    this.#gateways = gatewaysFor(declared, hasStandIns)
  }

  async connect(group: Group): Promise<void> {
    const { about, entry, members } = group
    this.#containers.push(...members.map(({ container }) => container))
    for (const gateway of this.#gateways)
      this.entrances.set(about.instance, [await this.#start(group, gateway), entry.port])
  }

  /** The attempts of the running containers to reach another machine or a name server. */
  async missedConnections(): Promise<number> {
    const containers = await dockerEngine({ socket: this.#place.engine, owner: keyIn(this.#place.dir) }).list(
      AbortSignal.timeout(startTimeoutMs),
    )
    const own = containers.filter(({ name, pid }) => pid !== undefined && this.#containers.includes(name))
    return own.reduce((sum, { pid }) => sum + unroutedIn(`/proc/${pid}/net/snmp`), 0)
  }

  /** Returns the name of its socket. */
  async #start(group: Group, { names, routes }: Gateway): Promise<string> {
    const [entrance, extension] = [`group-${this.#count++}`, extname(import.meta.filename)]
    const file = {
      source: join(import.meta.dirname, `gateway${extension}`),
      at: `/.module.m${extension.slice(1)}`,
    }
    const args = JSON.stringify([entrance, hostOf(group.entry), 0, routes])
    const { command, mounts } = withOwnNode(
      `import("${file.at}").then(({ runGateway }) => runGateway(...${args}))`,
    )
    // With a hyphen after the key, it would be listed as an instance of its own.
    const container = `immunity-${keyIn(this.#place.dir)}_${group.about.instance}__${entrance}`
    const signal = AbortSignal.timeout(2 * startTimeoutMs)
    const image = group.members[0]?.image ?? group.digest
    await this.#engine.create(
      group,
      {
        ...{
          container,
          image,
          aliases: names,
          links: [],
          user: "0:0",
          workingFolder: "/",
          hostname: undefined,
        },
        entrypoint: command.slice(0, 1),
        command: command.slice(1),
        env: { NODE_OPTIONS: "", LD_PRELOAD: "" },
        options: {
          capDrop: ["ALL"],
          capAdd: ["DAC_OVERRIDE", "FOWNER", "NET_BIND_SERVICE"],
          noNewPrivileges: true,
        },
        mounts: [
          ...[...mounts, file].map(({ source, at }) => ({
            kind: "path" as const,
            source,
            target: at,
            isReadOnly: true,
          })),
          { kind: "path", source: this.#place.shared, target: sharedInside },
        ],
      },
      signal,
    )
    await this.#engine.start(container, signal)
    for (
      const deadline = performance.now() + startTimeoutMs;
      !existsSync(join(this.#place.shared, entrance));
      await setTimeout(50)
    )
      if (performance.now() > deadline)
        throw new ThrowawayUnavailable("isolation needs a container engine that shares this machine's files")
    return entrance
  }
}

/** A gateway has one address, so two services with the same port need two. There is always one, for the caller. */
function gatewaysFor(declared: readonly PlacedService[], hasStandIns: boolean): readonly Gateway[] {
  const gateways: { names: string[]; routes: Route[] }[] = [{ names: [], routes: [] }]
  const wanted = declared.map((service): Gateway => {
    const target = { service: service.folder, socket: `${sharedInside}/${service.folder}/${declaredSocket}` }
    // The variables of a service in immunity.yaml name the second port.
    return {
      names: namesOf(service),
      routes: [service.definition.port, service.port].map((at) => ({ ...target, at })),
    }
  })
  for (const { names, routes } of [
    ...wanted,
    ...(hasStandIns ? [{ names: [standInHost], routes: engineRoutes(true) }] : []),
  ]) {
    const free = gateways.find((one) => !one.routes.some(({ at }) => routes.some((route) => route.at === at)))
    if (free) Object.assign(free, { names: [...free.names, ...names], routes: [...free.routes, ...routes] })
    else gateways.push({ names: [...names], routes: [...routes] })
  }
  return gateways
}

/** A packet to another machine finds no route, or no gateway. */
const unroutedIn = (file: string): number =>
  existsSync(file) ? sumOfCounters(file, { "Ip:": "OutNoRoutes", "Icmp:": "InDestUnreachs" }) : 0
