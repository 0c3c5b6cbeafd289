import type { Draft } from "../evolve/draft.ts"
import { type CertificateProblem, isPressing } from "../model/certificate-problem.ts"
import type { ServerFacts } from "../state/input.ts"

/**
 * Records a certificate problem when it begins, and again shortly before it affects clients. Only the
 * reporting server can clear it.
 */
export function followCertificates(draft: Draft, servers: readonly ServerFacts[]): void {
  const seen = new Map<string, { readonly server: string; readonly problem: CertificateProblem }>()
  for (const { server, certificates = [] } of servers)
    for (const problem of certificates) {
      const known = seen.get(problem.host)
      if (!known || endOf(problem) < endOf(known.problem)) seen.set(problem.host, { server, problem })
    }
  for (const [host, { server, problem }] of seen) {
    const known = draft.state.uncertified?.[host]
    const pressing = isPressing(problem, draft.at)
    if (known && (known.pressing || !pressing)) continue
    const { until } = problem
    draft.conclude({ type: "certificate-failing", host, server, until, pressing }, problem.problem)
  }
  const responding = new Set(servers.flatMap(({ server, certificates }) => (certificates ? [server] : [])))
  for (const [host, { server }] of Object.entries(draft.state.uncertified ?? {}))
    if (!seen.has(host) && responding.has(server))
      draft.conclude(
        { type: "certificate-mended", host },
        "the router no longer reports a certificate problem",
      )
}

const endOf = ({ until }: CertificateProblem): number => until ?? 0
