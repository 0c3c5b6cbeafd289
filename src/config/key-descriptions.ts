import { readFileSync } from "node:fs"
import { parse } from "yaml"
import type { LossKind } from "../core/model/losses.ts"
import { historySignal, signalNames, signalTable } from "../core/model/signal-table.ts"
import { needsRouter } from "./signals.ts"

/** What a rollback does with a key. A test checks that its confirmation lists exactly the keys that it restores. */
export const rollbackEffects = {
  restored: "A rollback restores the older value.",
  kept: "A rollback does not take it back.",
  unused: "A rollback does not use it.",
} as const

const lossNames: Readonly<Record<LossKind, string>> = {
  folder: "a data folder",
  service: "the data of a service",
  region: "the data of a region",
  password: "a password",
  address: "a public address",
}

export type KeyDescription = {
  readonly about: string
  readonly rollback: keyof typeof rollbackEffects
  /** `unchecked`: its value can lead the application to other data, in a way that Immunity cannot see. */
  readonly loses: readonly (LossKind | "unchecked")[]
  /** The value that applies without the key. A test checks that writing it changes nothing. */
  readonly default?: unknown
  /** The default in words, where it is not one value. */
  readonly otherwise?: string
  /** A page of the manual, relative to docs/. */
  readonly see?: string
  readonly example: unknown
  /** Keys of the same map that the example needs, apart from the required ones. */
  readonly beside?: Readonly<Record<string, unknown>>
  /** Top-level keys that the example needs. */
  readonly with?: Readonly<Record<string, unknown>>
  /** The example belongs in a region before production. */
  readonly region?: "sandbox"
  /** Another system defines the keys inside the value. */
  readonly isForeign?: true
}

/** By the paths of `keysOf`. */
export const keyDescriptions = (): Readonly<Record<string, KeyDescription>> => ({
  ...parse(readFileSync(new URL("keys.yaml", import.meta.url), "utf8")),
  ...Object.fromEntries(
    signalNames.map((name) => [
      `signals.${name}`,
      {
        about: signalTable[name].about,
        rollback: "unused",
        loses: [],
        ...(name !== "endpoints" && needsRouter(name)
          ? { otherwise: "the value of `signals.endpoints`" }
          : { default: true }),
        example: false,
      },
    ]),
  ),
  "signals.history": {
    about: historySignal.about,
    rollback: "unused",
    loses: [],
    default: true,
    see: "analysis/watching.md",
    example: false,
  },
  "signals.usage": {
    about:
      "Compares each endpoint with its record until a release has been used there. Needs `history` and `endpoints`.",
    rollback: "unused",
    loses: [],
    default: true,
    see: "analysis/watching.md#verification-by-use",
    example: false,
  },
})

export const defaultOf = ({ default: value, otherwise }: KeyDescription): string | undefined =>
  value === undefined ? otherwise : `\`${Array.isArray(value) ? `[${value.join(", ")}]` : value}\``

/** What a change of a key can take away. A test checks that the declaration check reports no other kind for it. */
export function describeLosses({ loses }: KeyDescription): string {
  const checked = loses.flatMap((kind) => (kind === "unchecked" ? [] : lossNames[kind]))
  const list = new Intl.ListFormat("en-GB", { type: "disjunction" }).format(checked)
  return [
    checked.length > 0 && `A change that would lose ${list} [stops the release](../deploy/losses.md).`,
    loses.includes("unchecked") && "Immunity cannot tell whether a new value leads to other data.",
  ]
    .filter(Boolean)
    .join(" ")
}
