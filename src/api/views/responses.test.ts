import { expect, it } from "vitest"
import { newest, served } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { responsesOf } from "./responses.ts"

const responses = metricOf("answers", "answers", {
  source: { type: "answers", ask: [], accept: ["body.total"], every: 2_000 },
})

it("response comparison is shown only for regions with mirroring", () => {
  const world = served(papiPolicy({ metrics: [responses] }))
  const responsesIn = (region: string) => responsesOf(world.state, newest(world, region))
  expect(responsesIn("sandbox2")).toMatchObject({ compared: 0, accepted: ["body.total"] })
  expect([responsesIn("sandbox1"), responsesIn("prod3")]).toEqual([undefined, undefined])
})
