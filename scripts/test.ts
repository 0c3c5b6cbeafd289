// Runs the tests that the arguments select, as `vitest run` does. Without arguments, it runs those of `npm test`.
import { spawnSync } from "node:child_process"
import { suiteFlags, variableOf } from "../test/support/suite-options.ts"

const given = process.argv.slice(2)
const env = { ...process.env }
const args: string[] = []
for (let arg = given.shift(); arg !== undefined; arg = given.shift()) {
  const [name, inlineValue] = arg.split(/=(.*)/)
  const value = (): string => inlineValue ?? given.shift() ?? ""
  const flag = suiteFlags.find((known) => name === `--${known}`)
  if (flag !== undefined) env[variableOf(flag)] = value()
  else if (name === "--verbose") env[variableOf("verbose")] = "1"
  else if (name === "--only") args.push("--testNamePattern", value().replaceAll(",", "|"))
  else args.push(arg)
}
if (args.length === 0) args.push("--project=static", "--project=unit", "--project=integration")

const vitest = ["node_modules/vitest/vitest.mjs", "run", ...args]
process.exitCode = spawnSync(process.execPath, vitest, { env, stdio: "inherit" }).status ?? 1
