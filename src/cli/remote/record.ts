import type { Command } from "commander"
import type { RecordView } from "../../api/contract/record-view.ts"
import { line, print } from "../../lib/terminal.ts"
import { group } from "../groups.ts"
import { appName, base, type Common, client } from "./target.ts"

type Rate = RecordView["metrics"][number]["precision"]

export function addRecord(program: Command): void {
  base(program, "record [app]", "Show how often metrics and automatic decisions were correct").action(
    async (name: string | undefined, options: Common) => {
      const record = await recordOf(name, options)
      print(options, record, () => printRecord(record))
    },
  )
  base(program, "adoption [app]", "Show an application's progress towards full automation").action(
    async (name: string | undefined, options: Common) => {
      const { adoption } = await recordOf(name, options)
      print(options, adoption, () => {
        for (const { step, done, sentence, next } of adoption) {
          line(`${done ? "-" : "!"} ${step.padEnd(20)} ${sentence}`)
          if (next) line(`${" ".repeat(23)}${next}`)
        }
        if (adoption.length === 0) line("no release yet")
      })
    },
  )
  base(
    group(program, "dry-run"),
    "report [app]",
    "Compare each dry-run decision with the actual outcome",
  ).action(async (name: string | undefined, options: Common) => {
    const { decisions } = await recordOf(name, options)
    const dry = decisions.filter(({ autonomy }) => autonomy === "dry-run")
    print(options, dry, () => {
      for (const decision of dry) printDecision(decision)
      const known = dry.filter(({ right }) => right !== undefined)
      if (dry.length === 0) line("No dry-run decisions yet. Enable them with autonomy: { default: dry-run }")
      else {
        const correct = known.filter(({ right }) => right).length
        line()
        line(
          known.length === 0
            ? "No outcome has been confirmed yet."
            : `${correct} of ${known.length} decisions with a known outcome were correct`,
        )
      }
      askForOutcomes(dry)
    })
  })
}

const recordOf = (name: string | undefined, options: Common): Promise<RecordView> =>
  client(options).get<RecordView>(`/v1/apps/${appName(name)}/record`)

function printRecord({ metrics, actions, decisions, flaky, falseAlarms }: RecordView): void {
  line("metric                 flagged  correctly flagged   bad ones caught    without data")
  for (const { metric, accused, precision, recall, blind, proposal } of metrics) {
    const cells = [String(accused).padStart(7), shareOf(precision).padStart(18), shareOf(recall).padStart(18)]
    line(`${metric.padEnd(22)} ${cells.join(" ")} ${String(blind).padStart(14)}`)
    if (proposal)
      line(
        `  suggestion: \`${proposal.line}\` would have avoided false alarms in ${rollouts(proposal.spares)} and missed ${rollouts(proposal.misses)}`,
      )
  }
  if (metrics.length === 0) line("No rollout has been analyzed yet.")
  line()
  for (const { action, sentence } of actions) line(`${action.padEnd(9)} ${sentence}`)
  for (const { test, flaky: times, runs } of flaky)
    line(`test ${test} is flaky: ${times} of ${runs} runs failed first and passed when repeated`)
  line()
  line(falseAlarms.sentence)
  for (const decision of decisions.slice(0, 10)) printDecision(decision)
  askForOutcomes(decisions.slice(0, 10))
}

const maxQuestions = 5

/** Alarms come first, because their outcomes decide whether Immunity may halt and roll back automatically. */
function askForOutcomes(decisions: RecordView["decisions"]): void {
  const open = decisions
    .filter(({ confirm }) => confirm)
    .toSorted((a, b) => Number(a.action === "advance") - Number(b.action === "advance"))
    .filter((one, i, all) => all.findIndex(({ rollout }) => rollout === one.rollout) === i)
  for (const { rollout, commit, action, because, confirm } of open.slice(0, maxQuestions)) {
    line()
    line(`Was #${rollout} (${commit}) bad? Immunity decided on ${action}: ${because}`)
    line(`  yes: ${confirm?.bad}`)
    line(`  no:  ${confirm?.good}`)
  }
  if (open.length > maxQuestions) line(`Unconfirmed outcomes besides these: ${open.length - maxQuestions}`)
}

const shareOf = ({ right, of }: Rate): string => (of === 0 ? "-" : `${right} of ${of}`)

const rollouts = (numbers: readonly number[]): string =>
  numbers.length === 0 ? "none" : numbers.map((number) => `#${number}`).join(", ")

function printDecision(decision: RecordView["decisions"][number]): void {
  const { rollout, region, commit, action, autonomy, outcome, truth, right } = decision
  const mark = right === undefined ? "?" : right ? "-" : "!"
  line(
    `${mark} #${rollout} ${commit} in ${region}: ${action} (${autonomy}), then ${outcome}; ${truth ?? "not known whether it was bad"}`,
  )
}
