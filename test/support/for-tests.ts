import { join } from "node:path"
import { afterAll, afterEach, beforeEach, expect } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "./cluster.ts"
import { immunity, type Ran } from "./run.ts"

/** A cluster for the tests of a file; after them, nothing of it may be left. */
export async function clusterForTests(...options: Parameters<typeof Cluster.open>): Promise<Cluster> {
  const cluster = await Cluster.open(...options)
  afterAll(async () => {
    expect(await cluster.close()).toEqual([])
  }, slowMinute)
  return cluster
}

/** For a group of tests that build on each other: after one fails, the rest are skipped instead of timing out. */
export function stopAtFirstFailure(): void {
  let hasFailed = false
  beforeEach(({ skip }) => skip(hasFailed, "an earlier test of this group failed"))
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === "fail"
  })
}

/** The command line as Mira uses it on the machine of a control plane. */
export const commandLineOf =
  ({ url, dir }: Cluster) =>
  (...args: readonly string[]): Promise<Ran> =>
    immunity(args, {
      IMMUNITY_SERVER: url,
      IMMUNITY_DIR: join(dir, "server"),
      IMMUNITY_ACTOR: "Mira",
    })

/** The pipeline of a papi whose instances are healthy and gone within a second; `more` names its regions. */
export const smallPapi = (more: string): string => `version: 1
app: papi
start: node server.js
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s }
${more}`
