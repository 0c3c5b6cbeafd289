import { execFileSync } from "node:child_process"
import { chmodSync, cpSync, existsSync, mkdtempSync, realpathSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { runtimeLibraries } from "../../scripts/libraries.ts"
import { isHiddenFromUnits } from "../../src/cli/local/service/hidden-paths.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { onInterruption } from "../../src/tools/demo/on-interruption.ts"

export type Workspace = {
  readonly dir: string
  /** This checkout's program, or a copy of it if the units cannot see the checkout. */
  readonly program: string
  readonly nodeFolder: string
}

/** A folder that units can see. It is removed with its processes however this process exits. */
export function createWorkspace(name: string): Workspace {
  const isRoot = process.getuid?.() === 0
  const dir = mkdtempSync(join(isRoot ? "/var/lib" : tmpdir(), `${name}-`))
  onInterruption(
    () => removeFolder(dir),
    () => existsSync(dir),
  )
  process.once("exit", () => removeFolder(dir))
  chmodSync(dir, 0o711)
  const needsCopy = isRoot && isHiddenFromUnits(resolve())
  const root = needsCopy ? join(dir, "program") : resolve()
  if (needsCopy)
    for (const part of ["bin", "dist", "package.json", ".node", ...runtimeLibraries()].filter((one) =>
      existsSync(one),
    ))
      cpSync(realpathSync(part), join(root, part), { recursive: true, verbatimSymlinks: true })
  const node = execFileSync(join(root, "bin/find-node.sh"), { encoding: "utf8" }).trim()
  return { dir, program: join(root, "bin/immunity"), nodeFolder: dirname(node) }
}
