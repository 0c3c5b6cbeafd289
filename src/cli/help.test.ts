import type { Command } from "commander"
import { expect, it } from "vitest"
import { advancedCommands, dailyCommands, groupedCommands } from "./help.ts"
import { createProgram } from "./program.ts"

const program = await createProgram()
const at = (root: Command, path: readonly string[]) =>
  path.reduce<Command | undefined>(
    (parent, name) => parent?.commands.find((one) => one.name() === name),
    root,
  )
const paths = (command: Command): string[][] =>
  command.commands.flatMap((one) => [[], ...paths(one)].map((rest) => [one.name(), ...rest]))

it("the top-level help fits a terminal of 80 by 24 characters", () => {
  const lines = program.helpInformation().split("\n")
  expect(lines.length).toBeLessThanOrEqual(24)
  expect(lines.filter((line) => line.length > 80)).toEqual([])
})

it("every command can be found from the top-level help", () => {
  const listed = [
    ...Object.keys(dailyCommands),
    ...Object.entries(groupedCommands).flat().join(" ").split(" "),
  ]
  expect(new Set([...listed, "help", "complete"])).toEqual(new Set(program.commands.map((one) => one.name())))
})

it.each(advancedCommands)("%s remains a command of its group, whose help does not list it", (path) => {
  const command = at(program, path.split(" ")) as Command
  const parents = program.commands.filter(({ commands }) => commands.includes(command))
  expect(parents).toHaveLength(1)
  expect(parents[0]?.helpInformation()).not.toMatch(new RegExp(`^  ${command.name()} `, "m"))
})

it("partial loading defines each command with all its options and subcommands", async () => {
  for (const path of paths(program))
    expect(at(await createProgram(path), path)?.helpInformation()).toBe(at(program, path)?.helpInformation())
})

it("accepts the old and current spellings of renamed commands and flags", () => {
  expect(at(program, ["responses"])?.aliases()).toEqual(["answers"])
  const serve = at(program, ["serve"])
  for (const [count, flag] of ["--most-instances", "--max-instances"].entries()) {
    serve?.parseOptions([flag, String(count)])
    expect(serve?.opts().mostInstances).toBe(String(count))
  }
})
