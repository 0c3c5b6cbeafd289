// Takes or verifies a backup, or loads a release from it, outside of the agent's process. Prints the result as JSON.
import type { BackupWork } from "../../core/model/backups.ts"
import type { Digest } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import { performWork, restoreRelease } from "./work.ts"

const [agentDir = "", work, detail] = process.argv.slice(2)
try {
  const result =
    work === "release"
      ? await restoreRelease(agentDir, detail as Digest)
      : await performWork(agentDir, work as BackupWork, detail === "if-due")
  process.stdout.write(JSON.stringify(result))
} catch (error) {
  process.stderr.write(errorText(error))
  process.exitCode = 1
}
