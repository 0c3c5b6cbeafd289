import { stripVTControlCharacters } from "node:util"

/** How far a file is proven. Only `works` leads to an offer to deploy it. */
export type Verdict =
  | {
      readonly kind: "works"
      /** Clauses. */
      readonly evidence: readonly string[]
      /** The trial had stand-ins for values that production still lacks. */
      readonly isConditional: boolean
      readonly notTried: readonly string[]
    }
  /** It runs, but it is not the whole product, or the trial could not see its front page. */
  | { readonly kind: "unconfirmed"; readonly because: string; readonly notTried: readonly string[] }
  | { readonly kind: "fails"; readonly because: string; readonly log: string }
  | { readonly kind: "untried"; readonly because: string }

export const fails = (because: string, log = ""): Verdict => ({ kind: "fails", because, log })

const logLines = 15

export const trialNotice = `Trial run: this builds and starts the project's code in a temporary copy, with disposable databases instead of yours.
To skip it, press Ctrl-C and run: immunity init --no-trial`

export function verdictLines(verdict: Verdict): readonly string[] {
  if (verdict.kind === "untried")
    return [`It was not tried, because ${verdict.because}. To try it, run: immunity init --check`]
  if (verdict.kind === "fails") {
    const log = stripVTControlCharacters(verdict.log)
      .replaceAll("\t", "  ")
      .split(/[\r\n]+/)
      .filter((line) => !/^(\S+ │ )?(\s*$|\s+at |npm notice)/.test(line))
    return [
      ...(log.length > 0 ? ["The log of the trial run ends as follows:"] : []),
      ...log.slice(-logLines).map((line) => `  | ${line.slice(0, 300)}`),
      `This file does not work yet: ${verdict.because.replace(/\.$/, "")}`,
      "After a change to the project, the file or production.env, try again with: immunity init --check",
    ]
  }
  return [
    verdict.kind === "works"
      ? `This file works${verdict.isConditional ? " once you have provided what is listed below" : ""}: ${new Intl.ListFormat("en").format(verdict.evidence)}.`
      : `This file is not confirmed: it runs, but ${verdict.because}.`,
    "Not tried:",
    ...verdict.notTried.map((part) => `  - ${part}`),
  ]
}
