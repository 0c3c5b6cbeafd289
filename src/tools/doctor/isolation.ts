import { statSync } from "node:fs"
import { findNamespaces } from "../../preflight/throwaway/namespaces.ts"
import type { Diagnosis } from "./diagnosis.ts"

const subject = "migration trials and explorations of processes"

/** Creates namespaces as the agent of the data folder would. Only some applications need them, so a refusal is a note. */
export function isolationFinding(dir: string): Diagnosis {
  const about = "isolation"
  const owner = ownerOf(dir)
  if (owner !== undefined && owner !== process.getuid?.())
    return {
      about,
      state: "unknown",
      says: `the agent runs as another user, who may have other rights to isolate ${subject}`,
      next: `run immunity doctor as ${owner === 0 ? "root" : `the user with the ID ${owner}`}`,
    }
  const namespaces = findNamespaces()
  return "missing" in namespaces
    ? { about, state: "note", says: `${subject} cannot run: ${namespaces.because}`, next: namespaces.fix }
    : { about, state: "well", says: `${subject} can be isolated on this machine` }
}

function ownerOf(dir: string): number | undefined {
  try {
    return statSync(dir).uid
  } catch {
    return undefined
  }
}
