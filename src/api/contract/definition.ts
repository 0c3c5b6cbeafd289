import type { Static, TObject } from "typebox"
import type { Role } from "../../core/model/permissions.ts"
import type { Command } from "../../core/state/input.ts"
import type { Operation } from "./operation.ts"

/** The parameters that paths have; each path has some of them. */
export type PathParameters = {
  readonly app: string
  /** The number of a rollout. */
  readonly n: string
  /** The id of a lock, an instance or a snapshot. */
  readonly id: string
  readonly region: string
  /** Of a service. */
  readonly name: string
  readonly server: string
  /** Of a piece of evidence. */
  readonly hash: string
}

/** Seals a secret of an application's runtime configuration. */
export type Seal = (app: string, key: string, value: string) => string

/** A command's arguments, by parameter or field name. */
export type Given = Readonly<Record<string, unknown>>

/**
 * A command is declared here and nowhere else: its route, its entry in the OpenAPI document, its form on a
 * page and its place on the command line come from this.
 */
export type Definition<Body extends TObject = TObject> = Omit<Operation, "body"> & {
  /** The minimum role required. */
  readonly role: Role
  readonly body: Body
  /** The command for the engine; absent where a route of its own carries it out. */
  toCommand?(place: PathParameters, body: Static<Body>, seal: Seal): Command
  /** On the command line; fields of the body become options. */
  readonly cli?: {
    /** `halt <rollout>`. */
    readonly usage: string
    /** A released name of the command, which still works but is left out of the help. */
    readonly formerUsage?: string
    /** Flag and help of options that do not follow from their field: `{ minutes: ["--for <duration>"] }`. */
    readonly options?: Readonly<Record<string, readonly [flag: string, help?: string]>>
    readonly defaults?: Readonly<Record<string, string>>
    /** Offers `--detach` and `--timeout`, for what takes its time. */
    readonly waits?: boolean
  }
  /** On the button of its form. */
  readonly label?: string
  /** A short warning that marks the command's form as destructive. */
  readonly danger?: string
  /** Shown for confirmation; absent if the server derives them from the state. */
  consequences?(given: Given): readonly string[]
}

export const define = <Body extends TObject>(definition: Definition<Body>): Definition<Body> => definition
