import { registerHooks } from "node:module"
import { fileURLToPath, pathToFileURL } from "node:url"
import type { Mutant } from "./mutant.ts"

const root = fileURLToPath(new URL("../../", import.meta.url))

/**
 * Loads the file of the mutant with its bug from now on, without a change on disk. Throws when the edits no
 * longer fit.
 */
export function loadMutant(mutant: Mutant): void {
  const url = pathToFileURL(root + mutant.file).href
  registerHooks({
    load(loadedUrl, context, next) {
      const loaded = next(loadedUrl, context)
      if (loadedUrl !== url || loaded.source === undefined || loaded.source === null) return loaded
      const text = typeof loaded.source === "string" ? loaded.source : new TextDecoder().decode(loaded.source)
      return { ...loaded, source: applyMutant(mutant, text) }
    },
  })
}

/** The text of the file with the bug. Throws when the edits no longer fit. */
export const applyMutant = ({ name, edits }: Mutant, text: string): string =>
  edits.reduce((done, [find, put]) => replaced(name, done, find, put), text)

function replaced(name: string, text: string, find: string, put: string): string {
  const parts = text.split(find)
  if (parts.length !== 2)
    throw new Error(
      `mutant "${name}": its text is there ${parts.length - 1} times instead of once. Change sim/mutants/mutants.ts with the code: ${find}`,
    )
  return parts.join(put)
}
