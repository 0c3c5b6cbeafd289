import { expect, it } from "vitest"
import type { Recorded } from "../../core/state/events.ts"
import type { ApiParts } from "../parts.ts"
import { readLastLines } from "./log-end.ts"

const partsWith = (
  logs: Readonly<Record<string, string>>,
  journals: Readonly<Record<string, readonly Recorded[]>> = {},
) =>
  ({
    engine: { apps: () => Object.keys(journals), state: () => undefined },
    journal: { read: async (app: string) => journals[app] },
    agents: new Map([
      [
        "local",
        {
          log: async ({ instance }: { readonly instance: string }, from: number, limit: number) => {
            const log = Buffer.from(logs[instance] ?? "")
            const text = log.subarray(from, from + limit)
            return { text: text.toString(), next: Math.min(from, log.length) + text.length, ended: false }
          },
        },
      ],
    ]),
  }) as unknown as ApiParts
const events = ["papi-r7-1", "papi-r7-2"].map(
  (instance) => ({ event: { type: "instance-requested", pool: 7, instance } }) as unknown as Recorded,
)

it("shows the newest instance's last lines without terminal control codes", async () => {
  const lines = Array.from({ length: 50 }, (_, i) => `line ${i}`).join("\n")
  const parts = partsWith({ "papi-r7-1": "old\n", "papi-r7-2": `${lines}\n\u001b[31mred\u001b[0m\n` })
  const shown = await readLastLines(parts, 7, events)
  expect(shown?.instance).toBe("papi-r7-2")
  expect(shown?.lines).toHaveLength(20)
  expect(shown?.lines.slice(-2)).toEqual(["line 49", "red"])
})

it("shows no log under an ID that the names of two applications and their regions both produce", async () => {
  const instance = "shop-billing-live-r7-1"
  const own = [{ event: { type: "instance-requested", pool: 7, instance } } as unknown as Recorded]
  const read = (other: readonly Recorded[]) =>
    readLastLines(partsWith({ [instance]: "private\n" }, { shop: own, "shop-billing": other }), 7, own)
  expect((await read(events))?.lines).toEqual(["private"])
  expect(await read(own)).toBeUndefined()
})

it("shows nothing of an instance that logged nothing, and of a rollout without instances", async () => {
  expect(await readLastLines(partsWith({}), 7, events)).toBeUndefined()
  expect(await readLastLines(partsWith({ "papi-r7-2": "one\n" }), 8, events)).toBeUndefined()
})
