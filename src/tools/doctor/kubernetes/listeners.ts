import { type Static, Type } from "typebox"
import { LabelSelector, selects } from "./label-selector.ts"

export const Listener = Type.Object({
  name: Type.String(),
  protocol: Type.String(),
  hostname: Type.Optional(Type.String()),
  allowedRoutes: Type.Optional(
    Type.Object({
      kinds: Type.Optional(Type.Array(Type.Object({ kind: Type.String() }))),
      namespaces: Type.Optional(
        Type.Object({ from: Type.Optional(Type.String()), selector: Type.Optional(LabelSelector) }),
      ),
    }),
  ),
})
export type Listener = Static<typeof Listener>

export function takesHttpRoutes({ protocol, allowedRoutes }: Listener): boolean {
  const kinds = allowedRoutes?.kinds ?? []
  return kinds.length > 0 ? kinds.some(({ kind }) => kind === "HTTPRoute") : /^HTTPS?$/.test(protocol)
}

/** `labels` are those of the routes' namespace. Undefined if the result depends on them and they are unknown. */
export function allowsNamespace(
  { allowedRoutes }: Listener,
  isSameNamespace: boolean,
  labels: Readonly<Record<string, string>> | undefined,
): boolean | undefined {
  const { from = "Same", selector } = allowedRoutes?.namespaces ?? {}
  if (from !== "Selector") return from === "All" || (from === "Same" && isSameNamespace)
  return labels && selector !== undefined && selects(selector, labels)
}

/** Either name may be a wildcard, which stands for one or more labels. */
export function servesHost({ hostname }: Listener, host: string): boolean {
  const covers = (wide: string, narrow: string): boolean =>
    wide === narrow || (wide.startsWith("*.") && narrow.endsWith(wide.slice(1)))
  return hostname === undefined || covers(hostname, host) || covers(host, hostname)
}
