import { CommanderError } from "commander"
import { createProgram } from "./cli/program.ts"
import { errorText } from "./lib/error-text.ts"
import { exit, Stop } from "./lib/exit.ts"
import { saveMemoryOnSmallServer } from "./lib/small-server.ts"
import { safe } from "./lib/terminal.ts"

// A reader such as `head` may close the pipe early: `logs` and `watch` end then, all other commands go on
// silently.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (!["EPIPE", "EIO", "ERR_STREAM_DESTROYED"].includes(error.code ?? "")) throw error
  if (/^(logs|(app )?watch)\b/.test(process.argv.slice(2).join(" "))) process.exit()
})
// There is nowhere to report this failure, and a full disk must not end a server.
process.stderr.on("error", () => undefined)

saveMemoryOnSmallServer()

try {
  await (await createProgram(process.argv.slice(2))).parseAsync()
} catch (error) {
  process.exitCode = codeOf(error)
}

function codeOf(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : exit.usage
  const message = errorText(error)
  process.stderr.write(safe(`immunity: ${message}\n`))
  if (process.env.IMMUNITY_DEBUG && error instanceof Error) process.stderr.write(safe(`${error.stack}\n`))
  return error instanceof Stop ? error.code : exit.broken
}
