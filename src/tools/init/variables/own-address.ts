// A value that names localhost describes the developer's machine. In production, it must name the domain.
import { ownAddress } from "../../../core/model/variable-kinds.ts"

/** Where visitors reach production. */
export type OwnAddress = {
  /** Such as https://shop.example.com, or http://localhost:8102 without a domain. */
  readonly origin: string
  /** By the ports that a Compose file publishes: the origins of services that visitors reach at another one. */
  readonly others?: ReadonlyMap<number, string> | undefined
  /** The domain that the project's examples have. */
  readonly exampleHost?: string | undefined
  /** Further host names under which requests arrive. */
  readonly aliases?: readonly string[] | undefined
}

export const ownAddressOf = (host: string | undefined, port: number): OwnAddress => ({
  origin: host ? `https://${host}` : `http://localhost:${port}`,
})

const localhost = String.raw`(?:(?:[\w-]+\.)*localhost|127\.0\.0\.1)`
const exampleDomain = String.raw`(?:[\w-]+\.)*(?:example|(?:your|my)[\w-]*|domain)\.(?:com|org|net|tld|[a-z]{2})`
const address = (hosts: string): RegExp =>
  new RegExp(String.raw`(?<![\w.@/-])(?:(http|ws)s?://)?(${hosts})(?::(\d+))?(?![\w.@-])`, "gi")

export const namesLocalhost = (text: string): boolean =>
  new RegExp(String.raw`(?<![\w.-])${localhost}(?![\w.-])`, "i").test(text)

/** These name the interfaces on which a server listens, or the clients that it trusts. */
export const isLocalByDesign = (name: string): boolean =>
  /^(HOST(NAME)?|(SERVER|API|HTTP|UVICORN|FLASK_RUN)_HOST)$|BIND|LISTEN|_IPS?$|PROX(Y|IES)$|HEALTH|INTERNAL|^ASPNETCORE_URLS$/i.test(
    name,
  )

export const isOwnAddress = (name: string): boolean =>
  !/MAIL|SMTP|(^|_)(DB|DATABASE|REDIS|S3|MINIO|AUTH0|FIREBASE|OLLAMA|OPENAI|LLM|AI)_/i.test(name) &&
  (ownAddress.test(name) ||
    /DOMAIN(_?NAME)?S?$|RP_?ID$|SERVER_NAME$|FQDN|SITE_ADDRESS|(REDIRECT|CALLBACK)_UR[LI]$|(VIRTUAL|APP|SITE|PUBLIC|WEB|FRONTEND|CADDY|NGINX)_HOST(NAME)?$/i.test(
      name,
    ))

const ownWord =
  /^(APP|BASE|SITE|PUBLIC|(NEXT)?AUTH|BETTER|SERVER|ROOT|WEB|HOST|BACKEND|API|CLIENT|FRONTEND|NEXT|VITE|REACT|DJANGO|CORS|CSRF|TRUSTED|ALLOW(ED)?|URL|ORIGINS?|DOMAIN|NAME|WEBAUTHN|RP|RPID|ID|CADDY|NGINX|VIRTUAL|FQDN|ADDRESS)$/

/** Where no value shows it. OPENAI_BASE_URL is another provider's, whereas SHOP_PUBLIC_URL is the application's. */
export const isSurelyOwnAddress = (name: string): boolean =>
  isOwnAddress(name) &&
  name
    .replace(/^[A-Z]+_(?=PUBLIC|SITE|APP|ALLOWED|CORS|FRONTEND)/, "")
    .split("_")
    .every((word) => ownWord.test(word))

export const listsHosts = (name: string): boolean => /(ALLOWED|TRUSTED)_HOSTS$/i.test(name)

/** The value for production. In an example, a name such as example.com stands for the domain too. */
export function withOwnAddress(name: string, text: string, own: OwnAddress, isExample = false): string {
  if (isLocalByDesign(name)) return text
  const { hostname } = new URL(own.origin)
  const origins = [own.origin, ...(own.others?.values() ?? [])]
  if (listsHosts(name))
    return withHosts(text, [...origins.map((one) => new URL(one).hostname), ...(own.aliases ?? [])])
  const hosts =
    isExample && isOwnAddress(name)
      ? [localhost, exampleDomain, own.exampleHost ? RegExp.escape(own.exampleHost) : []].flat().join("|")
      : localhost
  const replaced = text.replaceAll(address(hosts), (whole, scheme?: string, host = "", port?: string) => {
    // Any other server on localhost, such as one for mail, is the owner's to name.
    if (
      !isOwnAddress(name) &&
      (!scheme || !/UR[LI]S?$|API|BASE|ORIGIN/i.test(name) || /OLLAMA|OPENAI|LLM|S3|MINIO/i.test(name))
    )
      return whole
    const label = /^(api|admin|backend|files|static|media)\./.exec(host)?.[0]
    const url = new URL(own.others?.get(Number(port)) ?? own.origin)
    if (label && url.hostname === hostname) url.hostname = label + hostname
    return scheme ? url.origin.replace(/^http/, scheme.toLowerCase()) : port ? url.host : url.hostname
  })
  return replaced === text || /^\s*\[/.test(text) ? replaced : [...new Set(replaced.split(","))].join(",")
}

/** Health checks need the local names. The list keeps its separator. */
function withHosts(text: string, hosts: readonly string[]): string {
  const present: readonly string[] = text.match(/[^\s,"'[\]]+/g) ?? []
  if (present.includes("*") || hosts.every((host) => present.includes(host))) return text
  const kept = present.filter((host) => !address(exampleDomain).test(host))
  const all = [...new Set([...hosts, ...kept, "localhost", "127.0.0.1"])]
  return text.startsWith("[") ? JSON.stringify(all) : all.join(/\w \w/.test(text) ? " " : ",")
}
