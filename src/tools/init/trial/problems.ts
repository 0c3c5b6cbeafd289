import { listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import { isBroken, type Outcome, type Page } from "./run-report.ts"

export const failureOf = ({ path, status }: Page): string =>
  `${path} ${status === 0 ? "did not respond" : status < 500 ? "returned an error page" : `returned HTTP ${status}`}`

/** Why a run has failed; undefined if its first page was served. */
export function problemOf(outcome: Outcome, isImage: boolean): string | undefined {
  switch (outcome.kind) {
    case "build-failed":
      return outcome.because
    case "release-failed":
      return `the release command ${outcome.because}`
    case "exited":
      return `it ${outcome.because}${outcome.code === 0 ? ", but its command must keep running in the foreground" : ""}`
    case "not-listening":
      return (
        (outcome.sockets && listeningProblem(outcome.sockets, isImage)) ??
        "it did not listen on $PORT before it became idle or three minutes had passed. If it serves no HTTP, set run.health: none and remove listen"
      )
    default: {
      if (outcome.site?.imageProblem && !outcome.site.health)
        return `its health check fails: ${outcome.site.imageProblem}`
      const page = outcome.site?.firstPage
      return page && isBroken(page) ? failureOf(page) : undefined
    }
  }
}
