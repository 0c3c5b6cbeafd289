// The router owns public TLS, so a proxy in a group gets a private certificate wherever it expects a public one.
import { posix } from "node:path"
import type { ComposeMount, ComposeRoute } from "../../core/model/compose/model.ts"
import { splitImage } from "../../core/model/services.ts"
import type { Member } from "./product.ts"
import type { Listener } from "./routes.ts"
import { mountParts } from "./short-forms.ts"
import { at, itemsOf } from "./yaml-tree.ts"

const certbotFolder = "/etc/letsencrypt"
const caddyFolder = "/data/caddy/certificates"

const contains = (outer: string, inner: string): boolean => `${inner}/`.startsWith(`${outer}/`)

const declaredFiles = ({
  declared: { tls },
}: Member): readonly (readonly ["certificate" | "key", string])[] =>
  (["certificate", "key"] as const).flatMap((form) =>
    typeof tls === "object" && tls[form] !== undefined ? [[form, tls[form]] as const] : [],
  )

const keepsCertbotFolder = ({ declared: { data = [] } }: Member): boolean =>
  data.some((path) => typeof path === "string" && contains(certbotFolder, path))

/** Whether a mount would have brought certificates that no commit has. */
export const isReplacedByCertificate = (member: Member, target: string, isCommitted: boolean): boolean =>
  member.role === "instance" &&
  !keepsCertbotFolder(member) &&
  (contains(certbotFolder, target) ||
    (!isCommitted && declaredFiles(member).some(([, path]) => contains(target, path))))

/** `hosts`: those of the regions, production's first. */
export function certificateMounts(
  { member, container, baseImage }: Listener & { readonly baseImage: string | undefined },
  hosts: readonly string[],
): readonly ComposeMount[] {
  const names = serverNamesOf(member, hosts)
  const usesCertbot = itemsOf(at(member.tree, "volumes")).some((item) =>
    contains(certbotFolder, mountParts(item)[2] ?? ""),
  )
  const isCaddy = /^caddy/.test(posix.basename(splitImage(container.image ?? baseImage ?? "").repository))
  const places = [
    ...declaredFiles(member),
    ...(usesCertbot && member.role === "instance" && !keepsCertbotFolder(member)
      ? [["certbot", certbotFolder] as const]
      : []),
    ...(isCaddy && member.declared.tls ? [["caddy", caddyFolder] as const] : []),
  ]
  return places.map(([form, target]) => ({ kind: "certificate", form, target, names }))
}

export const withServerNames = (
  route: ComposeRoute,
  members: readonly Member[],
  hosts: readonly string[],
): ComposeRoute => {
  const member = members.find(({ name }) => name === route.service)
  return route.tls && member ? { ...route, serverNames: serverNamesOf(member, hosts) } : route
}

/** A preview has a host that no region lists. */
function serverNamesOf({ declared: { tls } }: Member, hosts: readonly string[]): readonly string[] {
  const declared = typeof tls === "object" ? tls.host : undefined
  return declared === undefined ? [`\${IMMUNITY_HOST:-}`, ...hosts] : [declared].flat()
}
