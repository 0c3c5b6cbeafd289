import { createInterface } from "node:readline"
import type { ComparisonHeader } from "../../engine/analysis/reevaluate.ts"
import { errorText } from "../../lib/error-text.ts"
import { ComparisonJudge, comparisonLine, isOfComparison } from "./comparison-judge.ts"
import { checkObs, type Header, type Obs, readLine } from "./contract.ts"
import { parsed } from "./fields.ts"
import { Increments } from "./increments.ts"
import { StreamJudge } from "./stream-judge.ts"

/**
 * Reads a stream to its end and writes one decision line a tick. Throws with the line's number on an invalid
 * line.
 */
export async function runStream(input: NodeJS.ReadableStream, output: NodeJS.WritableStream): Promise<void> {
  let running: { header: Header; judge: StreamJudge; increments: Increments } | undefined
  let compared: { header: ComparisonHeader; judge: ComparisonJudge } | undefined
  let added: Obs[] = []
  let number = 0
  for await (const text of createInterface({ input })) {
    number += 1
    if (text.trim() === "") continue
    const line = parse(text, number, running?.header)
    if (line.type === "comparison") {
      compared = { header: line, judge: new ComparisonJudge(line) }
      continue
    }
    if (isOfComparison(line)) {
      if (!compared) throw new Error(`line ${number}: ${line.type} before the line of type comparison`)
      const judgement = compared.judge.observe(line)
      const text = judgement && { case: compared.header.case, t: "to" in line ? line.to : 0, ...judgement }
      if (text) output.write(`${JSON.stringify(text)}\n`)
      continue
    }
    if (line.type === "header") {
      running = { header: line, judge: new StreamJudge(line), increments: new Increments(line) }
      continue
    }
    if (!running) throw new Error(`line ${number}: ${line.type} before the header; send the header first`)
    if (line.type === "obs") {
      const obs = running.increments.of(line)
      if (obs) added.push(obs)
      continue
    }
    const { decision, reason } = running.judge.tick(line.t, line.end === true, added)
    added = []
    output.write(`${JSON.stringify({ case: running.header.case, t: line.t, decision, reason })}\n`)
  }
  if (!running && !compared) throw new Error("the stream is empty; send a header, observations and ticks")
}

function parse(text: string, number: number, header: Header | undefined) {
  try {
    const written = comparisonLine(parsed(text))
    if (written) return written
    const line = readLine(text)
    if (line.type === "obs" && header) checkObs(line, header)
    return line
  } catch (error) {
    throw new Error(`line ${number}: ${errorText(error)}`)
  }
}
