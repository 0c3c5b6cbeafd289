import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { expect, it } from "vitest"
import type { Agent, AgentResult } from "../../ports/agent.ts"
import { defaultPace } from "../dependencies.ts"
import { ArtifactTransfer } from "./artifact-transfer.ts"

const digest = `sha256:${"d".repeat(64)}` as const
const fence = () => ({ app: "papi", epoch: 1, generation: 1 })
const refused = (because: string, code?: "not-fetched"): AgentResult => ({ kind: "refused", because, code })

const clock = {
  now: () => Date.now(),
  mono: () => performance.now(),
  sleep: () => new Promise<void>((resolve) => setTimeout(resolve, 10)),
}

/** Only the first of two servers has the artifact. The second returns these results and records its calls. */
function between(...responses: readonly AgentResult[]) {
  const [sent, warned]: [string[], string[]] = [[], []]
  const left = [...responses]
  const from: Partial<Agent> = {
    server: "a",
    hasArtifact: async () => true,
    getArtifact: async (_digest, _signal, lean) => Readable.from([lean ? "lean" : "whole"]),
    putArtifact: async () => refused("it has it"),
  }
  const to: Partial<Agent> = {
    server: "b",
    hasArtifact: async () => false,
    putArtifact: async (_fence, _digest, tar) => {
      sent.push(await text(tar))
      return left.shift() ?? refused("asked once too often")
    },
  }
  const agents = new Map([from, to].map((agent) => [agent.server ?? "", agent as Agent]))
  const log = {
    info: () => undefined,
    warn: (_fields: object, message: string) => void warned.push(message),
    error: () => undefined,
  }
  const bringing = new ArtifactTransfer({ agents, clock, pace: defaultPace, log })
  const bring = () => bringing.bring(fence, digest, to as Agent, AbortSignal.timeout(30_000))
  return { bring, sent, warned }
}

it("an image that servers can fetch from a registry is not sent", async () => {
  const { bring, sent, warned } = between({ kind: "done" })
  await bring()
  expect([sent, warned]).toEqual([["lean"], []])
})

it("an image that cannot be fetched is sent by the server that has it, and the registry's trouble is reported", async () => {
  const { bring, sent, warned } = between(refused("the registry is down", "not-fetched"), { kind: "done" })
  await bring()
  expect(sent).toEqual(["lean", "whole"])
  expect(warned).toEqual(["the registry is down; copying the artifact from a instead"])
})

it("an image that was refused for its content is not sent a second time", async () => {
  const { bring, sent } = between(refused("it is another image"))
  await expect(bring()).rejects.toThrow("it is another image")
  expect(sent).toEqual(["lean"])
})

it("reports both errors if both transfer methods fail", async () => {
  const { bring } = between(refused("the registry is down", "not-fetched"), refused("the disk is full"))
  await expect(bring()).rejects.toThrow("the registry is down; copying from a also failed: the disk is full")
})
