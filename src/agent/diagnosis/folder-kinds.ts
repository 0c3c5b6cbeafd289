import { disposableFolder, persistentFolder } from "../../lib/path-names.ts"

export type FolderKind = "data" | "writable"

/** The outermost folder of a relative path whose name tells its purpose. A cache inside a data folder is a cache. */
export function folderByName(
  folders: readonly string[],
): { readonly folder: string; readonly kind: FolderKind } | undefined {
  const cache = folders.findIndex((name) => disposableFolder.test(name))
  const at = cache >= 0 ? cache : folders.findIndex((name) => persistentFolder.test(name))
  return at < 0
    ? undefined
    : { folder: folders.slice(0, at + 1).join("/"), kind: cache >= 0 ? "writable" : "data" }
}
