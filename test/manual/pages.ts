import { globSync, readFileSync } from "node:fs"

export type Page = { readonly file: string; readonly text: string }
export type Block = { readonly file: string; readonly language: string; readonly code: string }

const notWritten = new Set(["node_modules", "dist", "test/fixtures"])
const fence = /^( *)```(\w*)\n(.*?)^\1```$/gms

export const pages: readonly Page[] = globSync("**/*.md", { exclude: (path) => notWritten.has(path) }).map(
  (file) => ({ file, text: readFileSync(file, "utf8") }),
)

export const blocks: readonly Block[] = pages.flatMap(({ file, text }) =>
  [...text.matchAll(fence)].map(([, indent = "", language = "", code = ""]) => ({
    file,
    language,
    code: code.replaceAll(new RegExp(`^${indent}`, "gm"), ""),
  })),
)

export const proseOf = (text: string): string => text.replaceAll(fence, "")

/** As GitHub derives it from a heading. */
export const anchorOf = (title: string): string =>
  title
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-")
