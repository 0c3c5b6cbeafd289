import type { ComposeContainer, ComposeRoute } from "../../core/model/compose/model.ts"
import { defined } from "./fields.ts"
import { interpolate } from "./interpolate.ts"
import type { Member, Product } from "./product.ts"
import { accessFix, effectsOf, labelsOf, portIn, type RankedRoute, traefikRoutes } from "./traefik.ts"
import { at, entriesOf, itemsOf, Mistake, type Tree, textAt, wrong } from "./yaml-tree.ts"

/** A container with the ports on which the files say that it listens. */
export type Listener = {
  readonly member: Member
  readonly container: ComposeContainer
  readonly ports: readonly number[]
}

/** `regionHosts` help to find the front page among several hosts. */
export function routesOf(
  product: Product,
  listeners: readonly Listener[],
  regionHosts: readonly string[],
): readonly ComposeRoute[] {
  const runs = (image: RegExp): boolean =>
    listeners.some(({ member, container }) => member.role === "instance" && image.test(container.image ?? ""))
  const [hasTraefik, hasNginxProxy] = [runs(/(^|\/)traefik(:|@|$)/), runs(/(^|\/)nginx-proxy(:|@|$)/)]
  const routes = listeners.flatMap((listener) => {
    const { member } = listener
    const read = (): readonly RankedRoute[] => {
      if (member.role !== "instance") return noteUnrouted(product, member)
      const labelled = hasTraefik ? [] : traefikRoutes(product, member, (where) => onlyPort(listener, where))
      const virtual = hasNginxProxy ? [] : virtualRoutes(product, listener)
      const own = declaredRoute(listener)
      if (
        !hasTraefik &&
        [...labelsOf(product, member.tree).keys()].some((key) => key.startsWith("traefik.http.routers."))
      )
        checkEntryPoints(product, member)
      const all = own ? [own] : [...labelled, ...virtual]
      if (all.length > 0 && listener.container.runsOnce)
        throw new Mistake(
          `${member.name} runs once and ends, so it cannot receive requests; remove its route, or set once: false under compose.services.${member.name}`,
        )
      return all
    }
    return product.report.attempt(read) ?? []
  })
  return routes.length > 0 && product.report.errors.size === 0 ? ordered(product, routes, regionHosts) : []
}

function noteUnrouted(product: Product, { tree, role }: Member): readonly [] {
  for (const [key, label] of labelsOf(product, tree))
    if (/^traefik\..*\.rule$/.test(key))
      product.report.ignore(label, `only the role instance receives requests, and this is a ${role}`)
  return []
}

function declaredRoute(listener: Listener): ComposeRoute | undefined {
  const { name, tree, declared } = listener.member
  const { port, host, path, strip, tls } = declared
  if ((port ?? host ?? path ?? (tls || undefined)) === undefined) return undefined
  const prefix = path?.replace(/\/+$/, "") || undefined
  return defined({
    service: name,
    port: port ?? onlyPort(listener, tree),
    hosts: host === undefined ? undefined : [host].flat().map((one) => one.toLowerCase()),
    prefix,
    strip: (strip && prefix !== undefined) || undefined,
    tls: tls ? true : undefined,
  })
}

function onlyPort({ member, ports }: Listener, where: Tree, usual?: number): number {
  const port = ports.length === 1 ? ports[0] : usual
  return (
    port ??
    wrong(
      where,
      `the files do not say at which port ${member.name} receives requests; add it to its expose, or set port under compose.services.${member.name}`,
    )
  )
}

/** The variables of nginx-proxy. */
function virtualRoutes(product: Product, listener: Listener): readonly ComposeRoute[] {
  const { member, container } = listener
  const all = [...container.envFiles.flatMap(({ entries = [] }) => entries), ...container.environment]
  const variable = (name: string): (Tree & { readonly text: string }) | undefined => {
    const found = all.findLast((one) => one.name === name)
    const place = at(member.tree, "environment", name) ?? member.tree
    return (
      found && {
        ...place,
        field: `services.${member.name}.environment.${name}`,
        kind: "text",
        text: found.value ?? `\${${name}}`,
      }
    )
  }
  const [host, port, path, destination, protocol] = ["HOST", "PORT", "PATH", "DEST", "PROTO"].map((name) =>
    variable(`VIRTUAL_${name}`),
  )
  if (!host?.text) return []
  const isWaived = (name: string): boolean => member.declared.ignoreMiddlewares?.includes(name) === true
  const access = variable("NETWORK_ACCESS")
  if (access?.text === "internal" && !isWaived("NETWORK_ACCESS"))
    wrong(access, accessFix(member.name, "NETWORK_ACCESS"))
  const passwords = textsOfIdle(product, "volumes").find(({ text }) => text.includes("/etc/nginx/htpasswd"))
  if (passwords && !isWaived("htpasswd")) wrong(passwords, accessFix(member.name, "htpasswd"))
  if (member.declared.port !== undefined) return []
  const unfit =
    [host, path].find((one) => one?.text.includes("~")) ??
    (destination && !/^\/?$/.test(destination.text) ? destination : undefined) ??
    (protocol && !/^https?$/.test(protocol.text) ? protocol : undefined)
  if (unfit)
    wrong(unfit, `the router cannot do this; set port, host and path under compose.services.${member.name}`)
  const prefix = path?.text.replace(/\/$/, "") || undefined
  return [
    defined({
      service: member.name,
      port: port ? portIn(port) : onlyPort(listener, host, 80),
      hosts: host.text.split(/,(?![^{]*\})/).map((one) => one.trim()),
      prefix,
      strip: (destination?.text === "/" && prefix !== undefined) || undefined,
      tls: protocol?.text === "https" || undefined,
    }),
  ]
}

/** The texts below a key of the services that do not run, among which is the proxy that the router replaces. */
function textsOfIdle(
  { services, members }: Product,
  key: string,
): readonly (Tree & { readonly text: string })[] {
  const texts = (tree: Tree): readonly (Tree & { readonly text: string })[] =>
    tree.kind === "text"
      ? [tree]
      : tree.kind === "mapping"
        ? entriesOf(tree).flatMap(([, one]) => texts(one))
        : tree.kind === "list"
          ? tree.items.flatMap(texts)
          : []
  return [...services].flatMap(([name, tree]) =>
    members.some((one) => one.name === name) ? [] : itemsOf(at(tree, key)).flatMap(texts),
  )
}

/** A middleware of an entry point applies to all of Traefik's routes. */
function checkEntryPoints(product: Product, member: Member): void {
  for (const tree of textsOfIdle(product, "command"))
    for (const [, text = ""] of tree.text.matchAll(/--entrypoints\.[\w-]+\.http\.middlewares=(\S+)/gi))
      effectsOf(product, member, { ...tree, kind: "text", text })
}

/** The routes of the front page's host are repeated for any host, because regions have different ones. */
function ordered(
  product: Product,
  routes: readonly RankedRoute[],
  regionHosts: readonly string[],
): readonly ComposeRoute[] {
  const front = frontHost(product, routes, regionHosts)
  const isFront = ({ hosts }: ComposeRoute): boolean =>
    !hosts || (front !== undefined && hosts.includes(front))
  const hasPriorities = routes.some(({ priority }) => priority)
  const rank = ({ priority, ruleLength = 0 }: RankedRoute): number =>
    hasPriorities ? priority || ruleLength : 0
  const hasStar = ({ hosts = ["*"] }: ComposeRoute): boolean => hosts.some((host) => host.includes("*"))
  const sorted = routes.toSorted(
    (a, b) =>
      rank(b) - rank(a) ||
      Number(isFront(a)) - Number(isFront(b)) ||
      (b.prefix?.length ?? 0) - (a.prefix?.length ?? 0) ||
      Number(hasStar(a)) - Number(hasStar(b)) ||
      Number(!a.hosts) - Number(!b.hosts),
  )
  const first = new Map<string, RankedRoute>()
  const keyOf = ({ hosts, prefix }: ComposeRoute): string => JSON.stringify([hosts, prefix])
  for (const route of sorted) {
    const other = first.get(keyOf(route))
    if (other && other.service !== route.service && rank(other) === rank(route))
      throw new Mistake(
        `${other.service} and ${route.service} would receive the same requests; give one of them a host or a path under compose.services, or remove its port`,
      )
    if (!other) first.set(keyOf(route), route)
  }
  const copies = sorted.filter(isFront).map(({ hosts: _, ...route }): RankedRoute => route)
  const specific = [...first.values()].filter(({ hosts, prefix }) => hosts ?? prefix)
  const fallback =
    sorted.find(({ hosts, prefix }) => !hosts && !prefix) ?? copies.find(({ prefix }) => !prefix)
  if (!fallback)
    throw new Mistake(
      `every route has a path, so no service receives requests for /; set port without path for one of them, such as ${routes[0]?.service}, under compose.services`,
    )
  const all = [...specific, ...copies.filter((copy) => copy.prefix && !first.has(keyOf(copy))), fallback]
  return [
    ...new Map(
      all.map(({ priority: _, ruleLength: __, ...route }) => [JSON.stringify(route), route]),
    ).values(),
  ]
}

/** Undefined if a route for any host serves the front page. */
function frontHost(
  { services }: Product,
  routes: readonly ComposeRoute[],
  regionHosts: readonly string[],
): string | undefined {
  const pages = routes.filter(({ prefix }) => !prefix)
  if (pages.some(({ hosts }) => !hosts)) return undefined
  const candidates = pages.flatMap(({ service, hosts = [] }) => {
    const tree = services.get(service)
    return hosts.map((host) => {
      const text = tree ? interpolate(host, tree.origin.variables, tree.origin.file).text : host
      const index = regionHosts.indexOf(text)
      const isAuxiliary =
        /^(api|admin|adminer|backend|files|s3|minio|static|media|mail|ws)[.-]/.test(text) ||
        /adminer|pgadmin|phpmyadmin/.test(textAt(tree, "image") ?? "")
      return { host, index: index < 0 ? regionHosts.length : index, isAuxiliary, length: text.length }
    })
  })
  return candidates.sort(
    (a, b) => Number(a.isAuxiliary) - Number(b.isAuxiliary) || a.index - b.index || a.length - b.length,
  )[0]?.host
}
