import { readFileSync } from "node:fs"
import { parse } from "yaml"
import { historySignal, signalNames, signalTable } from "../core/model/signal-table.ts"
import { needsRouter } from "./signals.ts"

export type KeyDescription = {
  readonly about: string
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
        ...(name !== "endpoints" && needsRouter(name)
          ? { otherwise: "the value of `signals.endpoints`" }
          : { default: true }),
        example: false,
      },
    ]),
  ),
  "signals.history": {
    about: historySignal.about,
    default: true,
    see: "analysis/watching.md",
    example: false,
  },
  "signals.usage": {
    about:
      "Compares each endpoint with its record until a release has been used there. Needs `history` and `endpoints`.",
    default: true,
    see: "analysis/verification.md",
    example: false,
  },
})

export const defaultOf = ({ default: value, otherwise }: KeyDescription): string | undefined =>
  value === undefined ? otherwise : `\`${Array.isArray(value) ? `[${value.join(", ")}]` : value}\``
