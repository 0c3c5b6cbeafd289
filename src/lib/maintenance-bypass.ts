import { createHash } from "node:crypto"

/** Followed by its key, the link that lets an operator through during maintenance. */
export const maintenanceBypassPath = "/.immunity/maintenance/"

/** Only this is stored, because readers of an application can see its journal and its routes. */
export const bypassKeyHash = (key: string): string => createHash("sha256").update(key).digest("hex")
