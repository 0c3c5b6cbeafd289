import { posix } from "node:path"
import { type Tree, textIn } from "./yaml-tree.ts"

export const maxPathLength = 1_000

export const isRemote = (path: string): boolean => /^([\w+.-]+:\/\/|git@|github\.com\/)/.test(path)

export const leavesProject = (path: string): boolean => /^(\.\.(\/|$)|[/~]|[A-Za-z]:)/.test(path)

export const pathIn = (tree: Tree): string => resolvePath(tree.origin.folder, textIn(tree))

/** Compose usually runs in the folder of its file, so that is what PWD means. */
export function resolvePath(folder: string, written: string): string {
  const path = written
    .replace(/^\$\{PWD\}/, ".")
    .replace(/^\$\{HOME\}/, "~")
    .replaceAll("\\", "/")
  const isAbsolute = /^([/~]|\$\{|[A-Za-z]:)/.test(path)
  return posix.join(isAbsolute ? "" : folder, path).replace(/(?<=.)\/$/, "")
}

/** The folders above a path, the outermost first and without the root. */
export const foldersAbove = (path: string): readonly string[] =>
  [...path.matchAll(/(?!^)\//g)].map(({ index }) => path.slice(0, index))
