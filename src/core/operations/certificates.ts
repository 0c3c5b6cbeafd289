import type { Draft } from "../evolve/draft.ts"
import { type CertificateTrouble, isPressing } from "../model/certificate-trouble.ts"
import type { ServerFacts } from "../state/input.ts"

/**
 * Records a certificate problem when it begins, and again shortly before it affects clients. Only the
 * reporting server can clear it.
 */
export function followCertificates(draft: Draft, servers: readonly ServerFacts[]): void {
  const seen = new Map<string, { readonly server: string; readonly trouble: CertificateTrouble }>()
  for (const { server, certificates = [] } of servers)
    for (const trouble of certificates) {
      const known = seen.get(trouble.host)
      if (!known || endOf(trouble) < endOf(known.trouble)) seen.set(trouble.host, { server, trouble })
    }
  for (const [host, { server, trouble }] of seen) {
    const known = draft.state.uncertified?.[host]
    const pressing = isPressing(trouble, draft.at)
    if (known && (known.pressing || !pressing)) continue
    const { until } = trouble
    draft.conclude({ type: "certificate-failing", host, server, until, pressing }, trouble.problem)
  }
  const answering = new Set(servers.flatMap(({ server, certificates }) => (certificates ? [server] : [])))
  for (const [host, { server }] of Object.entries(draft.state.uncertified ?? {}))
    if (!seen.has(host) && answering.has(server))
      draft.conclude(
        { type: "certificate-mended", host },
        "the router no longer reports a certificate problem",
      )
}

const endOf = ({ until }: CertificateTrouble): number => until ?? 0
