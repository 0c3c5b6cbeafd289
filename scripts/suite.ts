import { runMenu } from "./menu.ts"
import { runs, suites } from "./suites.ts"

process.exitCode = runMenu("suite", { ...suites, ...runs }, process.argv.slice(2))
