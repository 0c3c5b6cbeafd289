import type { Plan } from "../../core/exploration/run.ts"
import type { Search } from "../../core/exploration/screen.ts"
import type { ExplorePolicy } from "../../core/model/policy.ts"

export type CheckRequest = {
  readonly kind: "check"
  readonly pages: readonly string[]
  /** The origin of the new release. */
  readonly candidate: string
  /** The origin of the previous release, if one is running. */
  readonly baseline?: string | undefined
}

/** `failure`: the reason why the release fails the check. */
export type CheckResult = { readonly failure?: string | undefined }

/** A release in a throwaway environment. */
export type Site = Pick<ExplorePolicy, "account" | "paths" | "url" | "allow"> & {
  /** The address to which all requests for the host of `url` and its subdomains go. */
  readonly address: string
  /** The date from which dates in forms are counted, such as 2030-01-31. */
  readonly today: string
  readonly timeLimitMs: number
  /** For HTTP's basic authentication. */
  readonly login?: { readonly username: string; readonly password: string } | undefined
}

/** Its result is a `Recording`. */
export type RecordRequest = { readonly kind: "record"; readonly site: Site; readonly steps: number }

/** Its result is a `Replay`. Each screenshot is written to `STEP.jpg`. */
export type ReplayRequest = {
  readonly kind: "replay"
  readonly site: Site
  readonly plan: Plan
  readonly omitted: readonly number[]
  /** By step: the texts to outline in a screenshot. */
  readonly screenshots: Readonly<Record<number, readonly string[]>>
  /** It gives the spare steps to the pages whose responses differ from the recorded ones. */
  readonly fillsSpareSteps: boolean
  readonly searches: readonly Search[]
  /** It waits longer for each page, in case that a finding came from looking too early. */
  readonly isPatient: boolean
}

export type RunnerRequest = CheckRequest | RecordRequest | ReplayRequest

/** JSON files in the runner's folder. */
export const [requestFile, resultFile] = ["request.json", "result.json"]

/** Page content is untrusted: it must not add log lines or terminal escape sequences. */
export const singleLine = (text: string): string => text.replace(/[\p{C}\s]+/gu, " ").trim()

export const print = (line: string): void => void process.stdout.write(`${singleLine(line)}\n`)
