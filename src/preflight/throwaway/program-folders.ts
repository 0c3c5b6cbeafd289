import { existsSync, globSync, readdirSync, realpathSync } from "node:fs"
import { homedir, tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import { toolPath } from "../../installation/folders.ts"
import { packageFolder } from "../../installation/server-nodes.ts"
import { isWithin } from "../../lib/file-trees.ts"

const systemFolders = "/usr /etc /opt /bin /sbin /lib /lib32 /lib64 /nix /var/lib/gems".split(" ")

/** The folders with this machine's programs: the system's, Immunity's own, and the installations on the PATH. */
export function programFolders(): readonly string[] {
  const home = homedir()
  const local = join(home, ".local")
  const tooWide = ["/", "/home", "/var", "/run", "/tmp", tmpdir(), home, local]
  const onPath = toolPath().split(":").filter(existsSync)
  const installations = [...onPath, ...onPath.flatMap(linkedFolders)].map((folder) =>
    /^(s?bin|shims)$/.test(basename(folder)) && !tooWide.includes(dirname(folder)) ? dirname(folder) : folder,
  )
  const own = import.meta.dirname.replace(/(?<=\/node_modules)\/.*|(\/dist)?\/src(\/[^/]+){2}$/, "")
  const fetched = globSync(join(packageFolder, ".node.v*"))
  const all = [...systemFolders, own, ...fetched, join(home, ".nvm"), join(local, "lib"), ...installations]
  return [...new Set(all)].filter((folder) => existsSync(folder) && !tooWide.includes(folder))
}

/** The folders that the links in a folder lead to, such as from /usr/local/bin to an installation. */
function linkedFolders(folder: string): readonly string[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
      .filter((entry) => entry.isSymbolicLink() && existsSync(join(folder, entry.name)))
      .map((entry) => dirname(realpathSync(join(folder, entry.name))))
  } catch {
    return []
  }
}

/** Which folders to mount read-only, and which to cover, so that `hidden` appear empty but for the programs in them. */
export function layersOf(
  programs: readonly string[],
  hidden: readonly string[],
): { readonly readOnly: readonly string[]; readonly hidden: readonly string[] } {
  const shown = programs.filter((folder) => !hidden.includes(folder))
  const covered = hidden.filter((folder) => isWithin(folder, shown))
  const isShownByParent = (folder: string): boolean => {
    const above = [...shown, ...covered].filter((other) => folder.startsWith(`${other}/`))
    const [nearest] = above.toSorted((a, b) => b.length - a.length)
    return nearest !== undefined && shown.includes(nearest)
  }
  return { readOnly: shown.filter((folder) => !isShownByParent(folder)), hidden: covered }
}
