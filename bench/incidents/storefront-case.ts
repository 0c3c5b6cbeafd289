import type { Case } from "./cases.ts"

/** Plain text stands for `{ code }`. README.md describes what the JavaScript can use. */
type Patch = string | (Pick<Case, "code" | "before"> & { readonly traffic?: "campaign" })

const caseOf = (name: string, isBad: boolean, patch: Patch): Case => ({
  name,
  isBad,
  app: "storefront",
  ...(typeof patch === "string" ? { code: patch } : patch),
})

export const bad = (name: string, patch: Patch): Case => caseOf(name, true, patch)

export const harmless = (name: string, patch: Patch): Case => caseOf(name, false, patch)

/** Serves a path under a new name, and updates the pages, scripts and redirects that refer to it. */
export const moved = (from: string, to: string, code = ""): Patch => ({
  before: `q.isOldPath = q.path.includes('${from}') && !q.path.includes('${to}'); q.path = q.path.replace('${to}', '${from}')`,
  code: `swap('${from}', '${to}'); if (r.headers.location) r.headers.location = r.headers.location.replace('${from}', '${to}'); ${code}`,
})

/** The file that a case commits. */
export const storefrontSourceOf = ({ before = "", code }: Case): string => `export const release = "canary"
export const before = (q, { chance }) => {
  ${before}
}
export const after = (r, q, { chance, swap, each, script, serve, serveScript, redirect, variant }) => {
  ${code}
}
`
