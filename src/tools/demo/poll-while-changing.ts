/** Polls until there is a result; undefined once `mark` has been unchanged for the timeout. */
export async function pollWhileChanging<T>(
  poll: () => Promise<T | undefined>,
  mark: () => Promise<string>,
  timeout: number,
): Promise<T | undefined> {
  let last = await mark()
  let startedAt = performance.now()
  let moved = startedAt
  for (;;) {
    const found = await poll()
    if (found !== undefined) return found
    const now = performance.now()
    if (now - startedAt > timeout / 20) {
      startedAt = now
      const next = await mark()
      if (next !== last) moved = now
      last = next
      if (now - moved > timeout) return undefined
    }
    await new Promise((resolve) => setTimeout(resolve, Math.min(100, timeout / 20)))
  }
}
