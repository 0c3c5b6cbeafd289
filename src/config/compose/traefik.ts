// Reads routes from Traefik's labels. Whatever may protect a route stops the release, unless the owner has named it.
import type { ComposeRoute, Template } from "../../core/model/compose/model.ts"
import { committedEntries } from "./containers.ts"
import { defined, fixedPathIn, flagIn, integerIn, optional, templateIn } from "./fields.ts"
import { interpolate } from "./interpolate.ts"
import type { Member, Product } from "./product.ts"
import { matchesOf } from "./traefik-rule.ts"
import { at, entriesOf, itemsOf, type Tree, textIn, wrong } from "./yaml-tree.ts"

export type RankedRoute = ComposeRoute & {
  readonly priority?: number | undefined
  /** Traefik's priority where none is set. */
  readonly ruleLength?: number | undefined
}

/** By their names in lowercase. */
type Labels = ReadonlyMap<string, Tree>
type Effects = { readonly prefixes: readonly Template[]; readonly redirects: boolean }

const maxLabels = 500
const maxMiddlewares = 50

/** `usualPort` gives the port where no label does. */
export function traefikRoutes(
  product: Product,
  member: Member,
  usualPort: (at: Tree) => number,
): readonly RankedRoute[] {
  const labels = labelsOf(product, member.tree)
  const enable = labels.get("traefik.enable")
  if (enable && !flagIn(enable)) return []
  const replaced = member.declared.port !== undefined
  checkOtherLabels(product, member, labels)
  const names = new Set(
    [...labels.keys()].flatMap((key) => /^traefik\.http\.routers\.([^.]+)\./.exec(key)?.[1] ?? []),
  )
  const routers = [...names].map((name) => {
    const label = (key: string): Tree | undefined => labels.get(`traefik.http.routers.${name}.${key}`)
    return { label, ...effectsOf(product, member, label("middlewares")) }
  })
  // A router without TLS that only sends HTTP to HTTPS has a twin that does the work.
  const working = routers.filter(
    ({ redirects, label }) =>
      !redirects ||
      label("tls") ||
      label("tls.certresolver") ||
      /secure|https/.test(optional(label("entrypoints"), textIn) ?? ""),
  )
  const serving = working.length > 0 ? working : routers
  return serving.flatMap(({ label, prefixes }) => {
    const rule = label("rule")
    if (rule && replaced)
      product.report.ignore(rule, `compose.services.${member.name}.port replaces this route`)
    if (!rule || replaced) return []
    const text = templateIn(rule)
    const matches =
      matchesOf(text) ??
      matchesOf(textIn(rule)) ??
      wrong(
        rule,
        `the router understands only Host and PathPrefix, joined by && and ||; simplify the rule, or set port, host and path under compose.services.${member.name}`,
      )
    const server = serverOf(labels, label("service"), member)
    const [port, scheme, priority] = [server("port"), server("scheme"), label("priority")]
    return matches.map(({ hosts, prefix }) =>
      defined({
        service: member.name,
        port: port ? portIn(port) : usualPort(rule),
        hosts,
        prefix,
        strip: isStripped(prefix, prefixes, rule) || undefined,
        tls: (scheme && textIn(scheme) === "https") || undefined,
        priority: priority && integerIn(priority),
        ruleLength: text.length,
      }),
    )
  })
}

export function portIn(tree: Tree): number {
  const port = integerIn(tree)
  return port >= 1 && port <= 65_535 ? port : wrong(tree, "write a port from 1 to 65535")
}

export function labelsOf(product: Product, service: Tree): Labels {
  const fromFiles = itemsOf(at(service, "label_file")).flatMap((file) =>
    (committedEntries(product, fixedPathIn(file)) ?? wrong(file, "commit this file")).map(
      ({ name, value = "" }) => [name, { ...file, kind: "text", text: value }] as const,
    ),
  )
  const all = [
    ...fromFiles,
    ...entriesOf(at(service, "deploy", "labels")),
    ...entriesOf(at(service, "labels")),
  ]
  if (all.length > maxLabels) wrong(service, `use at most ${maxLabels} labels`)
  return new Map(
    all.flatMap(([key, tree]) => {
      const name = interpolate(key, tree.origin.variables, tree.origin.file).text
      const field = tree.field.endsWith(key) ? tree.field : `${tree.field}.${key}`
      return tree.kind === "text" ? [[name.toLowerCase(), { ...tree, field }] as const] : []
    }),
  )
}

const understood =
  /^traefik\.(enable$|http\.(middlewares\.|routers\.[^.]+\.(rule|service|priority|middlewares)$|services\.[^.]+\.loadbalancer\.server\.(port|scheme)$))/
const protects = /^(traefik|caddy(_\d+)?)\..*(auth|whitelist|allowlist|tls\.options$)/

function checkOtherLabels({ report }: Product, { name, declared }: Member, labels: Labels): void {
  for (const [key, tree] of labels) {
    if (!/^(traefik\.|caddy(_\d+)?(\.|$))/.test(key) || understood.test(key)) continue
    const isNamed = declared.ignoreMiddlewares?.some((one) => one.toLowerCase() === key)
    if (protects.test(key.replace(/^traefik\.http\.\w+\.[^.]+/, "traefik")) && !isNamed)
      report.refuse(tree, accessFix(name, key))
    else if (/^traefik\.(tcp|udp)\./.test(key))
      report.refuse(tree, "the router passes on only HTTP; remove the label")
    else if (/^(traefik\.(.+\.)?frontend\.rule|caddy(_\d+)?)$/.test(key) && declared.port === undefined)
      report.refuse(
        tree,
        `only the labels of Traefik 2 and 3 are read; set port, host and path under compose.services.${name}`,
      )
    else report.ignore(tree, "Immunity's router has its own listeners, certificates and connections")
  }
}

export const accessFix = (service: string, name: string): string =>
  `${name} may control access, and the router cannot apply it. Move it into the application or a proxy with the role instance, or give the region a password; then add "ignoreMiddlewares: [${name}]" under compose.services.${service}`

function serverOf(
  labels: Labels,
  service: Tree | undefined,
  member: Member,
): (key: string) => Tree | undefined {
  const names = [
    ...new Set(
      [...labels.keys()].flatMap((key) => /^traefik\.http\.services\.([^.]+)\./.exec(key)?.[1] ?? []),
    ),
  ]
  const name = service
    ? textIn(service)
        .toLowerCase()
        .replace(/@docker$/, "")
    : names[0]
  if (service && !names.includes(name ?? "") && (names.length > 0 || name?.includes("@")))
    wrong(
      service,
      `the labels of ${member.name} do not define this service; name one that they define, or set port under compose.services.${member.name}`,
    )
  return (key) => labels.get(`traefik.http.services.${name}.loadbalancer.server.${key}`)
}

/** `list` names middlewares, which the labels of any service may define. */
export function effectsOf(product: Product, member: Member, list: Tree | undefined): Effects {
  if (!list) return { prefixes: [], redirects: false }
  const waived = member.declared.ignoreMiddlewares?.map((one) => one.toLowerCase()) ?? []
  const namesIn = (tree: Tree): readonly string[] =>
    textIn(tree)
      .split(",")
      .map((one) => one.trim())
      .filter(Boolean)
  const [names, prefixes] = [new Set(namesIn(list)), [] as Template[]]
  let redirects = false
  for (const name of names) {
    if (names.size > maxMiddlewares) wrong(list, `use at most ${maxMiddlewares} middlewares`)
    if (waived.includes(name.toLowerCase())) {
      product.report.ignore(list, `${name} is listed under ignoreMiddlewares`)
      continue
    }
    const settings = middlewaresOf(product).get(name.toLowerCase().replace(/@(docker|swarm)$/, "")) ?? []
    if (settings.length === 0)
      product.report.refuse(list, `no label defines it, so ${accessFix(member.name, name)}`)
    for (const { key, tree } of settings)
      if (key === "chain.middlewares") for (const one of namesIn(tree)) names.add(one)
      else if (key === "stripprefix.prefixes")
        prefixes.push(
          ...templateIn(tree)
            .split(",")
            .map((one) => one.trim()),
        )
      else if (key.startsWith("redirectscheme.")) {
        redirects = true
        product.report.ignore(tree, "the router redirects to HTTPS itself")
      } else if (key.startsWith("redirectregex.") && isWwwRedirect(settings))
        product.report.ignore(tree, "list the other host name under the region's redirect instead")
      else if (/^compress(\.|$)|^stripprefix\.forceslash$/.test(key))
        product.report.ignore(tree, "it does not change what the application receives")
      else product.report.refuse(list, accessFix(member.name, name))
  }
  return { prefixes, redirects }
}

type Settings = readonly { readonly key: string; readonly tree: Tree }[]
type Middlewares = ReadonlyMap<string, Settings>

/** It adds or removes `www.` for every path. A redirect that names a path, or leads elsewhere, may hide something. */
function isWwwRedirect(settings: Settings): boolean {
  const [from, to] = ["regex", "replacement"].map((name) => {
    const setting = settings.find(({ key }) => key === `redirectregex.${name}`)
    // What remains is the host and the path, as far as they are literal.
    return (setting ? textIn(setting.tree) : "")
      .replace(/^.*?:\/\//, "")
      .replaceAll(/\$+\{?\d\}?|\(\.[*+]\)|\(\?:www\\*\.\)\?|[\\$]/g, "")
      .replace(/\/\??$/, "")
  })
  return !from?.includes("/") && (from === `www.${to}` || to === `www.${from}`)
}

const knownMiddlewares = new WeakMap<Product, Middlewares>()

/** The settings of each middleware by its name. They are collected once, because every router may ask. */
function middlewaresOf(product: Product): Middlewares {
  const collect = (): Middlewares => {
    const labels = [...product.services.values()].flatMap((service) => [...labelsOf(product, service)])
    const settings = labels.flatMap(([label, tree]) => {
      const [, name, key] = /^traefik\.http\.middlewares\.([^.]+)\.(.+)/.exec(label) ?? []
      return name && key ? { name, key, tree } : []
    })
    return Map.groupBy(settings, ({ name }) => name)
  }
  const all = knownMiddlewares.get(product) ?? collect()
  knownMiddlewares.set(product, all)
  return all
}

function isStripped(prefix: Template | undefined, prefixes: readonly Template[], rule: Tree): boolean {
  const bare = (path: string): string => path.replace(/\/$/, "")
  const own = bare(prefix ?? "")
  const first = prefixes.map(bare).find((one) => one !== "" && (own.startsWith(one) || one.startsWith(own)))
  if (first !== undefined && first !== own)
    wrong(
      rule,
      `its middleware strips ${first}, but the router can strip only the route's own prefix; use PathPrefix(\`${first}\`)`,
    )
  return first !== undefined
}
