// Which container gets the router's requests, and how.
import type { Declaration } from "../../../config/compose/schema.ts"
import { nameOfImage } from "../../../core/model/known-images.ts"
import { namesHost, type Service } from "./services.ts"

type Route = Pick<Declaration, "port" | "tls">

/** These are the ports of SSH, debuggers and admin interfaces. */
const notForVisitors = [22, 2019, 5005, 5678, 9229]

/** `instances` keep running. Undefined if none of them listens. */
export function entryAmong(instances: readonly Service[]): Service | undefined {
  const isBehind = (service: Service): boolean =>
    instances.some((other) => other !== service && namesHost(other.settings, service))
  const score = (one: Service): number =>
    8 * Number(one.published.some(({ port }) => port === 80 || port === 443)) -
    8 * Number(isBehind(one)) +
    4 * Number(one.kind === "proxy") +
    3 * Number(/front|client|^(ui|web|site|www|app)$/i.test(one.name)) +
    2 * Number(one.published.length > 0 || one.isLabelled) +
    2 * Number(one.hasCode) -
    Number(instances.some(({ dependsOn }) => dependsOn.includes(one.name))) -
    Number(/admin/i.test(one.name))
  return instances
    .filter(({ ports, kind, isLabelled }) => ports.length > 0 || kind === "proxy" || isLabelled)
    .toSorted((a, b) => score(b) - score(a))[0]
}

export const plainPortOf = ({ ports, published, settings }: Service): number =>
  published.find(({ port }) => port === 80)?.target ??
  ports.find((port) => port !== 443 && !notForVisitors.includes(port)) ??
  Number(/^\s*(?:listen\s+|:)(?!443)(\d+)/m.exec(settings)?.[1] ?? 80)

export const routeTo = (entry: Service, domain: string | undefined): Route =>
  speaksTls(entry) ? secureRouteTo(entry, domain) : { port: plainPortOf(entry) }

const isCaddy = ({ image }: Service): boolean => nameOfImage(image).startsWith("caddy")

/** The addresses of a Caddyfile's sites. */
const sitesOf = ({ settings, command }: Service): readonly string[] => [
  ...[...settings.matchAll(/^(?!\(|import\b)(\S[^\n]*?)\s+\{\s*$/gm)].flatMap(([, all = ""]) =>
    all.split(/[\s,]+/),
  ),
  ...(/--from[ =](\S+)/.exec(command)?.slice(1) ?? []),
]

const speaksTls = (entry: Service): boolean =>
  isCaddy(entry)
    ? !/auto_https\s+off/.test(entry.settings) &&
      sitesOf(entry).some((site) => !/^(http:|:\d)|:80$/.test(site))
    : /^\s*listen\s[^;]*\bssl\b/m.test(entry.settings)

export function secureRouteTo(entry: Service, domain: string | undefined): Route {
  const named = hostsNamedBy(entry)
  // Unlike Caddy, nginx serves any name.
  const own = domain !== undefined && (!isCaddy(entry) || named.includes(domain)) ? [domain] : []
  const [certificate, key] = ["ssl_certificate", "ssl_certificate_key"].map(
    (name) => new RegExp(`\\b${name}\\s+(/(?!etc/letsencrypt/)[\\w./-]+)\\s*;`).exec(entry.settings)?.[1],
  )
  const hasVariable = isCaddy(entry) && sitesOf(entry).some((site) => site.includes("{"))
  const tls = {
    ...(named.length > 0 && !hasVariable && { host: [...new Set([...own, ...named])].slice(0, 20) }),
    ...(certificate && key && { certificate, key }),
  }
  const port = Number(/^\s*listen\s+(\d+)[^;]*\bssl\b/m.exec(entry.settings)?.[1] ?? 443)
  return { port, tls: Object.keys(tls).length > 0 ? tls : true }
}

/** The hosts that a proxy's files or a service's labels spell out, the shortest first. */
export function hostsNamedBy(service: Service): readonly string[] {
  const { settings, text } = service
  const written = isCaddy(service)
    ? sitesOf(service).map((site) => site.replace(/^https?:\/\/|:\d+$/g, ""))
    : [
        ...`${settings}\n${text}`.matchAll(/(?:\bserver_name\s|\/letsencrypt\/live\/|\bHost\(`)([^;/`\n]+)/g),
      ].flatMap(([, names = ""]) => names.trim().split(/\s+/))
  const hosts = written.filter((name) => /^(([\w-]+\.)+[a-z]{2,}|localhost)$/i.test(name))
  return [...new Set(hosts.map((name) => name.toLowerCase()))].sort((a, b) => a.length - b.length)
}
