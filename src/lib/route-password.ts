import { hash } from "node:crypto"

/** The form in which a router holds a route's password. It is checked on each request, so it must be quick. */
export const passwordHash = (route: string, password: string): string =>
  hash("sha256", `${route}\n${password}`)

/** The hash of no password, for a route whose password has no value. */
export const unattainableHash = "0".repeat(64)
