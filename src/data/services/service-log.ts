import { appendFileSync, statSync } from "node:fs"
import { readLogEnd } from "../../agent/logs/log-file.ts"
import { needsShortening, shortenQuietly } from "../../agent/logs/log-generations.ts"
import { containerOf, containersOf } from "./containers.ts"
import { logOf } from "./records.ts"
import { maskOf, type StoredService } from "./runtime.ts"

/** Copies the output of a service's container to its log, and limits the size of that. */
export class ServiceLog {
  #copying: Promise<void> | undefined

  /** Call it regularly while the server runs. */
  follow(service: StoredService, signal: AbortSignal): void {
    const path = logOf(service)
    const { size = 0, mtimeMs = 0 } = statSync(path, { throwIfNoEntry: false }) ?? {}
    if (needsShortening(size)) shortenQuietly(path)
    if (service.storage.software.kind !== "image") return
    const options = { follow: "true", since: (mtimeMs / 1_000).toFixed(3) }
    this.#copying ??= containersOf(service)
      .then((containers) =>
        containers.output(
          containerOf(service),
          options,
          (chunk) => appendFileSync(path, chunk, { mode: 0o600 }),
          signal,
        ),
      )
      .catch(() => undefined)
      .finally(() => {
        this.#copying = undefined
      })
  }

  /** The line that explains why the server has exited. */
  async lastError(service: StoredService): Promise<string> {
    const lines = maskOf(service)
      .replace(await readLogEnd(logOf(service)))
      .trim()
      .split("\n")
      .slice(-30)
    return (
      (lines.findLast((line) => /\b(error|fatal|panic)\b/i.test(line)) ?? lines.at(-1))?.slice(0, 300) ||
      "no output"
    )
  }
}
