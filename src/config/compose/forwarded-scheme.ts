import type { ComposeContainer, ComposeRoute } from "../../core/model/compose/model.ts"
import type { Product } from "./product.ts"

const ownScheme = /^[ \t]*proxy_set_header[ \t]+X-Forwarded-Proto[ \t]+"?\$scheme\b/im
const maxFiles = 20

/** An nginx that receives plain HTTP from the router, and passes its own scheme on, hides the visitor's HTTPS. */
export function checkForwardedScheme(
  { commit, report }: Product,
  { name, mounts, build }: ComposeContainer,
  routes: readonly ComposeRoute[],
): void {
  if (!routes.some(({ service, tls }) => service === name && !tls)) return
  const places = [
    ...mounts.flatMap((mount) => (mount.kind === "commit" ? mount.path : [])),
    ...(build && build.context !== "." ? [build.context] : []),
  ]
  const isSettings = (path: string): boolean =>
    places.some(
      (place) => path === place || (path.startsWith(`${place}/`) && /\.(conf|template)$/.test(path)),
    )
  const file = commit.files
    .filter(isSettings)
    .slice(0, maxFiles)
    .find((path) => ownScheme.test(commit.read(path) ?? ""))
  if (file)
    report.warnings.add(
      `${file} sets X-Forwarded-Proto to $scheme, which is http behind the router, so the application cannot tell that a visitor uses HTTPS, and may reject forms or redirect to http://; write $http_x_forwarded_proto there`,
    )
}
