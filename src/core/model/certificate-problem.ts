import type { Duration, Instant } from "./time.ts"

/** A host name that soon has no valid certificate, or never had one: then `from` and `until` are absent. */
export type CertificateProblem = {
  readonly host: string
  readonly from?: Instant | undefined
  readonly until?: Instant | undefined
  /** A message with the host, cause, expiry and fix. */
  readonly problem: string
}

const longestNotice: Duration = 3 * 86_400_000

/** Whether clients of the host get TLS errors. */
export const isUncertified = ({ until }: CertificateProblem, at: Instant): boolean =>
  until === undefined || until <= at

/** Whether the certificate is invalid or in the last tenth of its lifetime (at most 3 days). */
export const isPressing = ({ from, until }: CertificateProblem, at: Instant): boolean =>
  from === undefined || until === undefined || until - at <= Math.min(longestNotice, (until - from) / 10)
