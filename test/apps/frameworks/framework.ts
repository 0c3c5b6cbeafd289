import type { Machine } from "../machine.ts"
import type { Project } from "../project.ts"

export type Expected = { readonly version: string; readonly secret: string }

/** A generated project. Unless it is static, it stores the body of `POST /notes` and lists all at `GET /notes`. */
export type Framework = {
  /** Runs the generator, and adds version v1 of the application. */
  readonly generate: (project: Project, machine: Machine) => Promise<void>
  /** Changes v1 to v2, which cannot serve without its migration. */
  readonly upgrade: (project: Project) => Promise<void>
  readonly addBug: (project: Project) => void
  /** Throws unless production runs this version with this secret, and the framework's features work. */
  readonly verify: (project: Project, expected: Expected) => Promise<void>
  readonly paths: readonly string[]
  /** The key that is rotated. A static site inlines its value at build time. */
  readonly secretKey: string
  readonly storage: "postgres" | "sqlite" | "static"
  readonly hasWorker?: boolean
}
