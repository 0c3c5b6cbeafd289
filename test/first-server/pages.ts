// The blocks of commands in "Your first server" and "Your first week".
import { readFileSync } from "node:fs"
import { type Step, stepsOf } from "../guide/read-page.ts"

const stepsIn = (page: string): readonly Step[] => stepsOf(readFileSync(`docs/start/${page}.md`, "utf8"))

export const firstServerSteps = stepsIn("first-server")
export const [install, deploy, tunnel] = firstServerSteps
export const [column, status, unlock, api, web, branch, source] = stepsIn("first-week")

export const linesOf = (block: Step | undefined): readonly string[] =>
  block?.commands.trim().split("\n") ?? ["false"]
