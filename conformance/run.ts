import { plainTimeouts } from "./items/plain.ts"
import type { CheckContext, Item, Product, Site } from "./product.ts"
import { Backend } from "./support/backend.ts"
import { Visitor } from "./support/load.ts"
import { Broken, Cleanup } from "./support/waiting.ts"

export type Failure = { readonly id: string; readonly title: string; readonly because: string }

export type Result = {
  readonly passed: number
  /** The number of items that were checked. */
  readonly of: number
  readonly failures: readonly Failure[]
  /** Items for which the product lacks a feature; they count neither as passed nor as checked. */
  readonly notApplicable: readonly Failure[]
  /** The reason why the product was not checked. */
  readonly missing?: string
}

const maxTimeMs = 90_000

/** Checks a product with all items, one after the other, since they measure time. */
export async function runItems(
  product: Product,
  items: readonly Item[],
  log: (line: string) => void,
  patience = 1,
): Promise<Result> {
  const whole = new Cleanup()
  const plain = sharedPlain(product, whole)
  const failures: Failure[] = []
  const notApplicable: Failure[] = []
  let passed = 0
  try {
    for (const item of items) {
      const { id, title } = item
      const lacks = product.lacks[id]
      if (lacks !== undefined) {
        notApplicable.push({ id, title, because: lacks })
        log(`${product.name} ${id} n/a     ${title}: ${lacks}`)
        continue
      }
      const before = performance.now()
      const because = await runItem(item, product, plain, patience)
      const ms = Math.round(performance.now() - before)
      if (because === undefined) passed += 1
      else failures.push({ id, title, because })
      log(
        `${product.name} ${id} ${because === undefined ? "ok    " : "FAILED"} ${title} (${ms} ms)${because === undefined ? "" : `: ${because}`}`,
      )
    }
  } finally {
    await whole.run()
  }
  return { passed, of: passed + failures.length, failures, notApplicable }
}

/** The reason why an item failed; undefined when it passed. */
async function runItem(
  item: Item,
  product: Product,
  plain: CheckContext["plain"],
  patience: number,
): Promise<string | undefined> {
  const cleanup = new Cleanup()
  let mine: ReturnType<CheckContext["plain"]> | undefined
  const emptied = async () => {
    const shared = await plain()
    shared.backend.reset()
    // Requests that the previous item left in progress arrive before this one; the reset discards both.
    await new Visitor(shared.site, cleanup).get("/between")
    shared.backend.reset()
    return shared
  }
  const context: CheckContext = {
    product,
    cleanup,
    patience,
    open: (setup) => product.open(setup, cleanup),
    plain: () => {
      mine ??= emptied()
      return mine
    },
  }
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Broken(`not done after ${maxTimeMs / 1_000} s`)), maxTimeMs)
  })
  try {
    await Promise.race([item.check(context), late])
    return undefined
  } catch (error) {
    if (error instanceof Broken) return error.message
    return error instanceof Error ? `${error.name}: ${error.message}` : String(error)
  } finally {
    clearTimeout(timer)
    await cleanup.run()
  }
}

/** One site and one backend, shared by all items without special needs. */
function sharedPlain(product: Product, cleanup: Cleanup): CheckContext["plain"] {
  let opened: Promise<{ site: Site; backend: Backend }> | undefined
  const open = async () => {
    const backend = await Backend.open(cleanup)
    const pools = [{ name: "plain", weight: 100, instances: [{ id: "plain-0", address: backend.address }] }]
    return { site: await product.open({ pools, ...plainTimeouts, alone: true }, cleanup), backend }
  }
  return async () => {
    opened ??= open()
    return opened
  }
}
