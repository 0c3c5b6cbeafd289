import { posix } from "node:path"
import type { Guess } from "../guess.ts"
import type { Context } from "./trial-state.ts"

const maxOutputs = 3
const entryFile = /^(dist[\w-]*|build|out|lib|\.output)\/([\w-]+\/){0,3}(main|server|index|app)\.[cm]?js$/

/** Ways to run what a build has produced: its entry files, or else its pages as a static site. */
export function builtOutputs(found: Guess, { files, source }: Context): readonly Guess[] {
  const base = found.folder === undefined ? "" : `${found.folder}/`
  const committed = new Set(files.committed)
  const produced = files.built
    .filter(
      (file) =>
        file.startsWith(base) &&
        !committed.has(file) &&
        !/(^|\/)(node_modules|\.packages|vendor)\//.test(file),
    )
    .map((file) => file.slice(base.length))
    .toSorted((a, b) => a.split("/").length - b.split("/").length)
  const sites = produced.filter((file) => file.endsWith("/index.html")).map(posix.dirname)
  const known = { ...found, isConjecture: false, declaredStart: undefined }
  const entries = produced.filter((file) => entryFile.test(file) && !sites.includes(posix.dirname(file)))
  if (entries.length > 0 && (sites.length === 0 || /\blisten\(/.test(source)))
    return entries.slice(0, maxOutputs).map((file) => ({ ...known, start: `node ${file}` }))
  // The pages of a project with its own server would not work without it.
  if (sites[0] === undefined || /\blisten\(/.test(source)) return []
  const unused = {
    release: undefined,
    services: [],
    variables: [],
    data: [],
    writable: [],
    exports: undefined,
    env: {},
  }
  return [
    { ...known, ...unused, start: { static: `${base}${sites[0]}` }, health: "/healthz", isFrontend: true },
  ]
}
