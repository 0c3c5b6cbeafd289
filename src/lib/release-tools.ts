import { existsSync } from "node:fs"
import { join } from "node:path"

/** The folder of an artifact that holds the pnpm or Yarn of its build. */
export const toolsFolder = ".immunity-tools"

/**
 * A command for the release in `tree`, with its tools on the PATH. The command sets that itself, because
 * programs that drop privileges before it must not be looked up in an artifact.
 */
export const withReleaseTools = (command: string, tree: string): string =>
  existsSync(join(tree, toolsFolder)) ? `PATH="$PWD/${toolsFolder}/bin:$PATH"; ${command}` : command
