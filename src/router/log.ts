/** Writes one structured line. */
export type Log = (
  level: "info" | "warn" | "error",
  message: string,
  more?: Readonly<Record<string, unknown>>,
) => void

/** Writes JSON lines to standard output. A closed output or a full disk does not stop the router. */
export function logToStdout(): Log {
  // The command line has its own listener, which ends the process.
  process.stdout.removeAllListeners("error").on("error", () => undefined)
  return (level, message, more) => {
    process.stdout.write(`${JSON.stringify({ at: new Date().toISOString(), level, message, ...more })}\n`)
  }
}
