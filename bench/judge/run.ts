import { spawn } from "node:child_process"
import { createInterface } from "node:readline"
import { errorText } from "../../src/lib/error-text.ts"
import type { Obs } from "../../src/tools/judge-stream/contract.ts"
import { readLine } from "../../src/tools/judge-stream/contract.ts"
import { Increments } from "../../src/tools/judge-stream/increments.ts"
import { StreamJudge } from "../../src/tools/judge-stream/stream-judge.ts"
import { kayenta } from "./policies/kayenta.ts"
import { oracle } from "./policies/oracle.ts"
import type { MakePolicy } from "./policies/policy.ts"
import { argo, flagger } from "./policies/windowed.ts"
import type { Outcome } from "./scores.ts"
import type { CaseSet, Label } from "./set.ts"

const immunity: MakePolicy = (header) => {
  const judge = new StreamJudge(header)
  return { tick: (t, end, added) => judge.tick(t, end, added).decision }
}

/** Our judge first, then those of existing tools, then the bound. */
export const policies: Readonly<Record<string, MakePolicy>> = {
  immunity,
  flagger,
  argo,
  "kayenta-5m": kayenta(300),
  "kayenta-10m": kayenta(600),
  oracle,
}

/** Runs a policy on a case, in this process. */
export function runPolicy(make: MakePolicy, { lines: linesFor }: CaseSet, label: Label): Outcome {
  const [first, ...lines] = linesFor(label.case).map(readLine)
  if (first?.type !== "header") throw new Error(`${label.case}: its first line is no header`)
  const increments = new Increments(first)
  const policy = make(first, label)
  let added: Obs[] = []
  for (const line of lines) {
    if (line.type === "obs") {
      const obs = increments.of(line)
      if (obs) added.push(obs)
    } else if (line.type === "tick") {
      const decision = policy.tick(line.t, line.end === true, added)
      added = []
      if (decision !== "hold") return { case: label.case, t: line.t, decision }
    }
  }
  return { case: label.case, t: label.duration_s, decision: "hold" }
}

/**
 * Runs a program on a case. The next line is sent only after its response to a tick, so that it cannot look
 * ahead; the response counts at the time of the tick.
 */
export async function runProgram(
  command: string,
  { lines }: CaseSet,
  label: Label,
  patience = 20_000,
): Promise<Outcome> {
  const child = spawn("sh", ["-c", `exec ${command}`], { stdio: ["pipe", "pipe", "inherit"] })
  const ended = new Promise<never>((_, fail) => {
    child.once("error", fail)
    child.once("exit", (code) => fail(new Error(`the judge ended early with ${code}`)))
  })
  ended.catch(() => {})
  child.stdin.on("error", () => {})
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const outcome = { case: label.case, t: label.duration_s, decision: "hold" as const }
  try {
    for (const text of lines(label.case)) {
      child.stdin.write(`${text}\n`)
      const line = readLine(text)
      if (line.type !== "tick") continue
      const answer = await Promise.race([answers.next(), ended, tooLate(patience)])
      const decision = decisionIn(answer.value)
      if (decision !== "hold") return { case: label.case, t: line.t, decision }
    }
    return outcome
  } catch (error) {
    return { ...outcome, decision: "failed", reason: errorText(error) }
  } finally {
    child.kill("SIGKILL")
  }
}

async function tooLate(patience: number): Promise<never> {
  await new Promise((done) => setTimeout(done, patience).unref())
  throw new Error(`no answer within ${patience / 1000} s`)
}

function decisionIn(line: unknown): "hold" | "rollback" | "promote" {
  if (typeof line !== "string") throw new Error("the judge ended early")
  const { decision } = JSON.parse(line) as { decision?: unknown }
  if (decision === "hold" || decision === "rollback" || decision === "promote") return decision
  throw new Error(`a bad decision: ${line}`)
}
