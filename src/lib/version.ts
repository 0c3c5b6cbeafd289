import { existsSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

/** This file is in src/lib of a checkout, or in dist/src/lib. */
const root = ["../../", "../../../"]
  .map((path) => new URL(path, import.meta.url))
  .find((folder) => existsSync(new URL("package.json", folder)))

const textOf = (path: string): string =>
  root && existsSync(new URL(path, root)) ? readFileSync(new URL(path, root), "utf8").trim() : ""

const { version: number } = JSON.parse(textOf("package.json")) as { readonly version: string }
const commit = textOf("dist/src/commit")

/**
 * The package's version with the commit that it was built from, as in `0.2.0+4e2a91c`. It is read when the
 * process starts, because an upgrade may replace the files.
 */
export const version = commit === "" ? number : `${number}+${commit}`

/** The version that agents and control planes report and compare. */
export const program = `${version} on Node ${process.versions.node}`

/** The index of this version's manual, whose pages messages cite as `docs/…`. */
export const manualIndex = fileURLToPath(new URL("docs/README.md", root ?? import.meta.url))
