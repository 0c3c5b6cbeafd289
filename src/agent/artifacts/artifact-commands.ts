import type { Readable } from "node:stream"
import type { AppName, Digest } from "../../core/model/ids.ts"
import type { Agent, AgentResult, Pruned } from "../../ports/agent.ts"
import { NotFetched } from "../../ports/artifacts.ts"
import type { AgentContext } from "../agent-context.ts"
import { refused } from "../fencing.ts"
import { prune } from "./prune.ts"

/** The commands that copy artifacts between servers and remove them. */
export function artifactCommands(
  context: AgentContext,
): Pick<Agent, "hasArtifact" | "getArtifact" | "putArtifact" | "keepArtifacts"> {
  const { transfer, fencing, queue } = context
  return {
    hasArtifact: async (digest) => (await transfer?.has(digest)) ?? false,
    async getArtifact(digest, _signal, lean) {
      if (!transfer)
        throw new Error("this server does not transfer artifacts; use the same --compute on all servers")
      return transfer.pack(digest, lean)
    },
    putArtifact: (fence, digest, tar) =>
      fencing.guard(fence, () => queue.run(digest, () => importArtifact(context, fence.app, digest, tar))),
    keepArtifacts: (fence, keep) =>
      fencing.guard(fence, () => removeOthers(context, fence.app, keep === "nothing" ? [] : keep)),
  }
}

async function importArtifact(
  { transfer, state, lostArtifacts }: AgentContext,
  app: AppName,
  digest: Digest,
  tar: Readable,
): Promise<AgentResult> {
  if (!transfer)
    return refused(
      "this server does not accept artifacts from other servers; use the same --compute on all servers",
    )
  try {
    if (await transfer.has(digest)) tar.resume()
    else await transfer.unpack(digest, tar)
  } catch (error) {
    if (error instanceof NotFetched) return { ...refused(error.message), code: "not-fetched" }
    throw error
  }
  lostArtifacts.found(digest)
  await state.addOwner(app, [digest])
  return { kind: "done" }
}

async function removeOthers(
  { transfer, builder, jobs, state, clock, groups }: AgentContext,
  app: AppName,
  keep: readonly Digest[],
): Promise<Pruned> {
  if (!transfer) return refused("this server does not remove artifacts")
  if (jobs.list().some((job) => job.app === app && job.state === "running"))
    return refused(
      `a job for ${app} is still running on this server and may need its artifacts; retry when it finishes`,
    )
  if (keep.length === 0) await jobs.explorations.forget(app)
  const isInGroup = (digest: Digest): boolean => groups?.uses(digest) ?? false
  const pruned = await prune({ agentState: state, clock, artifacts: transfer, isInGroup }, app, keep)
  if (keep.length === 0) await builder.forgetCache?.(app, AbortSignal.timeout(100_000))
  return pruned
}
