import { errorText } from "../../lib/error-text.ts"
import { describeMistake, Mistake, type Tree } from "./yaml-tree.ts"

/** More errors or warnings are not shown. */
export const maxReported = 50

/** Collects what is wrong with the Compose files, so that one run names all of it. */
export class Report {
  readonly errors = new Set<string>()
  readonly warnings = new Set<string>()
  readonly ignored = new Set<string>()

  refuse(tree: Tree, fix: string): void {
    this.errors.add(describeMistake(tree, fix))
  }

  warn(tree: Tree, fix: string): void {
    this.warnings.add(describeMistake(tree, fix))
  }

  ignore({ origin, line, field }: Tree, reason: string): void {
    this.ignored.add(`${field} (${origin.file}, line ${line}): ${reason}`)
  }

  /** Undefined if the step has found a mistake. */
  attempt<T>(step: () => T): T | undefined {
    try {
      return step()
    } catch (error) {
      this.errors.add(
        error instanceof Mistake ? error.message : `the Compose files cannot be read: ${errorText(error)}`,
      )
      return undefined
    }
  }
}
