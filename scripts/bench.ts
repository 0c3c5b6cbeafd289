import { benchmarks } from "./benchmarks.ts"
import { runMenu } from "./menu.ts"

process.exitCode = runMenu("bench", benchmarks, process.argv.slice(2))
