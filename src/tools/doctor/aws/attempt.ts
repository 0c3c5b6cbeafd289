import { errorText } from "../../../lib/error-text.ts"
import { codeOf, isDenied } from "../../../providers/aws/errors.ts"
import type { Diagnosis } from "../diagnosis.ts"

/** `denied`: by IAM. `rejected`: AWS responded with another error of the caller. `failed`: no usable response. */
export type Failure = {
  readonly kind: "denied" | "rejected" | "failed"
  readonly action: string
  readonly code: string
  readonly message: string
}

export type Attempt<T> = { readonly kind: "done"; readonly value: T } | Failure

/** A finding whose subject is added later. */
export type Result = Omit<Diagnosis, "about">

/** The outcome of a call that needs the IAM permission `action`. */
export async function attempt<T>(action: string, call: Promise<T>): Promise<Attempt<T>> {
  try {
    return { kind: "done", value: await call }
  } catch (error) {
    const code = codeOf(error)
    const status = (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode ?? 500
    const isRejected = status < 500 && !/^(Throttling|RequestLimitExceeded)$/.test(code)
    const kind = isDenied(error) ? "denied" : isRejected ? "rejected" : "failed"
    return { kind, action, code, message: errorText(error) }
  }
}

export const resultOf = <T>(outcome: Attempt<T> | undefined): T | undefined =>
  outcome?.kind === "done" ? outcome.value : undefined

export const unchecked = (subject: string, { kind, action, message }: Failure): Result => ({
  state: "unknown",
  says: `${subject} could not be checked: ${kind === "denied" ? `${action} is not allowed` : message}`,
  next: kind === "denied" ? `allow ${action}, as deploy/aws/policy.json does` : "run immunity doctor again",
})

/** For the read of a resource that immunity.yaml names: AWS rejects it if the resource does not exist. */
export const unreadable = (subject: string, failure: Failure, next: string): Result =>
  failure.kind === "rejected"
    ? { state: "problem", says: `${subject} cannot be used: ${failure.message}`, next }
    : unchecked(subject, failure)
