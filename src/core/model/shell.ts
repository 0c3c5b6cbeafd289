/** Quotes text as one argument for a POSIX shell. */
export const shellQuoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`

/** Quotes a path only if a shell would change it, for commands that users read. */
export const shellPath = (path: string): string => (/^[\w./-]+$/.test(path) ? path : shellQuoted(path))
