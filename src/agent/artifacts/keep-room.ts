import type { AgentContext } from "../agent-context.ts"

const everyMs = 60_000

/** Gives up the build cache when the disk becomes short of space between builds, as it does while a database grows. */
export function keepRoom({ builder, log }: AgentContext): Disposable {
  const check = async (): Promise<void> => {
    // The instances and the next build report an engine that does not respond.
    const removal = await builder.makeRoom?.(AbortSignal.timeout(everyMs)).catch(() => undefined)
    if (removal !== undefined) log?.warn({}, removal)
  }
  return setInterval(check, everyMs).unref()
}
