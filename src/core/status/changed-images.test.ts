import { expect, it } from "vitest"
import { oneRegion } from "../../testing/core-scenarios.ts"
import { CoreWorld, verdict } from "../../testing/core-world.ts"
import type { Digest } from "../model/ids.ts"
import { describeRollout } from "./rollout-state.ts"
import { statusOf } from "./status.ts"

const digestOf = (text: string): Digest => `sha256:${text.padEnd(64, "0")}`

function build(world: CoreWorld, id: string, images: Readonly<Record<string, string>>) {
  const commit = world.push(id, oneRegion())
  const [job = ""] = world.wants().flatMap((effect) => (effect.kind === "run-job" ? effect.job.id : []))
  const parts = Object.fromEntries(Object.entries(images).map(([name, image]) => [name, digestOf(image)]))
  const image = { volumes: [], workingFolder: "/", parts }
  world.dispatch({
    type: "job-ended",
    job,
    outcome: { kind: "built", digest: digestOf(commit), bytes: 1, image },
  })
}

it.for([
  [{ web: "a", api: "2" }, "Of its containers, only api has a new image."],
  [{ web: "a", api: "2", bot: "2" }, "Of its containers, only api and bot have new images."],
  [{ web: "b", api: "2" }, undefined],
  [{ web: "a", api: "1" }, undefined],
] as const)("names the containers that a failed release has changed: %j", ([images, expected]) => {
  const world = new CoreWorld()
  build(world, "a1", { web: "a", api: "1" })
  world.allTheWay()
  build(world, "b2", images)
  world.settle()
  const sentences = () =>
    [
      statusOf({ app: world.state, conditions: [], at: world.now }).sentence,
      ...Object.values(world.state.rollouts)
        .slice(1)
        .map((rollout) => describeRollout(world.state, rollout, [])),
    ].map((sentence) => /Of its containers.*/.exec(sentence)?.[0])
  expect(sentences()).toEqual([undefined, undefined])
  world.evaluate([verdict("worse", true)])
  world.allTheWay()
  expect(sentences()).toEqual([expected, expected])
})
