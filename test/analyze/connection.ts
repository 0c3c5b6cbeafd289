import { readFileSync } from "node:fs"
import { parse } from "yaml"

/** The manifest that connects another tool to Immunity. */
export const connection = (name: string) => parse(readFileSync(`deploy/connections/${name}.yaml`, "utf8"))
