import { formatDuration } from "../src/core/model/durations.ts"
import { formatCount, formatPercent } from "../src/core/model/format-numbers.ts"
import type { Rule } from "../src/core/model/rule.ts"
import { historyName, historySignal, signalNames, signalTable } from "../src/core/model/signal-table.ts"
import { type Threshold, thresholdTable } from "../src/core/model/thresholds.ts"
import { responseRules } from "../src/core/responses/rules.ts"

type Row = readonly string[]

/** The manual's tables of signals, rules and thresholds, by the names of their markers. */
export const judgeTables = (): Readonly<Record<string, readonly Row[]>> => ({
  findings: [
    ["Signal", "Finding", "Tolerated share", "Action", "Accept with"],
    ...signalNames.flatMap((name) => [
      ...Object.values(responseRules).flatMap((rule) =>
        rule.signal === name ? [findingRow(name, rule, formatPercent(rule.margin))] : [],
      ),
      ...Object.values<Rule>(signalTable[name].rules).map((rule) => findingRow(name, rule)),
    ]),
    ...Object.values<Rule>(historySignal.rules).map((rule) => findingRow(historyName, rule)),
  ],
  "alpha shares": [
    ["Signal", "Part of alpha"],
    ...Object.entries(signalTable).flatMap(([name, { alphaShare }]) =>
      alphaShare > 0 ? [[`\`${name}\``, formatPercent(alphaShare)]] : [],
    ),
  ],
  ...Object.fromEntries(
    Object.entries<Record<string, Threshold>>(thresholdTable).map(([group, all]) => [
      `thresholds ${group}`,
      [
        ["Threshold", "Value", "Reason"],
        ...Object.values(all).map((one) => [one.meaning, valueIn(one), one.reason]),
      ],
    ]),
  ),
})

const findingRow = (signal: string, { finds, severity, path }: Rule, margin = ""): Row => [
  `\`${signal}\``,
  finds,
  margin,
  severity === "failure" ? "Roll back" : "Halt",
  path === "" ? "" : `\`${path}\``,
]

const day = 24 * 60 * 60_000

function valueIn({ value, unit }: Threshold): string {
  if (unit === "time") return value % day === 0 ? `${value / day}d` : formatDuration(value)
  if (unit === "share") return formatPercent(value)
  return unit === "count" ? formatCount(value) : `${formatCount(value)} ${unit}`
}
