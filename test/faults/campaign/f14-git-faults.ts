import { once } from "node:events"
import { existsSync, renameSync, writeFileSync } from "node:fs"
import type { AddressInfo } from "node:net"
import { createServer } from "node:net"
import { join } from "node:path"
import { sleep } from "../../../src/testing/wait.ts"
import { git } from "../../support/cluster.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { type Testbed, withTestbed } from "./support/testbed.ts"

/**
 * F14: the repository comes and goes, its history is rewritten, an object is broken, and another one never
 * responses. No build is partial, and running instances are not disturbed.
 */
async function failGit(findings: Findings, scale: Scale): Promise<void> {
  await withTestbed(findings, scale, {}, async (testbed) => {
    const { cluster } = testbed
    await testbed.begin({ commandsEveryMs: 500 })
    const silent = await startSilentServer(testbed)
    try {
      await flap(testbed, scale.runs ?? (scale.quick ? 2 : 5))
      await rewrite(testbed)
      await breakObject(testbed)
      findings.runs = 4
    } finally {
      silent.close()
    }
    findings.expect((await cluster.app()).locks.length === 0, "trouble of git locked something")
    await testbed.checkForStrays()
  })
  findings.figures.notTried = "a repository larger than the limits of 1 GiB"
}

/** The repository of another application sends one byte per second, which must not delay any other one. */
async function startSilentServer(testbed: Testbed) {
  const server = createServer((socket) => {
    const timer = setInterval(() => socket.write("x"), 1_000)
    socket.on("error", () => undefined)
    socket.on("close", () => clearInterval(timer))
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const { port } = server.address() as AddressInfo
  await testbed.cluster.add(testbed.cluster.plane, "silent", `https://127.0.0.1:${port}/silent.git`)
  return server
}

async function flap(testbed: Testbed, times: number): Promise<void> {
  const { cluster, findings } = testbed
  const away = `${cluster.repository}.away`
  for (let time = 0; time < times; time++) {
    renameSync(cluster.repository, away)
    await cluster.until(
      "the trouble to be told",
      async () => (await cluster.app()).problems.some(({ part }) => part === "source") || undefined,
      60_000,
    )
    renameSync(away, cluster.repository)
    const back = performance.now()
    await cluster.until(
      "the repository to be read again",
      async () => !(await cluster.app()).problems.some(({ part }) => part === "source") || undefined,
      60_000,
    )
    findings.recoveries.push(performance.now() - back)
  }
  await cluster.climb(cluster.commit("after flapping", "none"), "succeeded")
}

/** Replaces the newest commit, like a force-push. */
async function rewrite(testbed: Testbed): Promise<void> {
  const { cluster } = testbed
  const first = cluster.commit("to be rewritten", "none")
  await cluster.climb(first, ["queued", "provisioning", "verifying", "shifting", "succeeded"])
  git(cluster.repository, "reset", "--quiet", "--hard", "HEAD~1")
  const second = cluster.commit("rewritten", "none")
  await cluster.climb(second, "succeeded")
}

/** Damages an object of the newest commit, which must not be built until the object is intact again. */
async function breakObject(testbed: Testbed): Promise<void> {
  const { cluster, findings } = testbed
  git(cluster.repository, "config", "core.looseCompression", "0")
  const away = `${cluster.repository}.away`
  renameSync(cluster.repository, away)
  const commit = cluster.commit("broken on its way", "none", { "data.txt": "whole\n".repeat(100) }, away)
  const id = git(away, "rev-parse", "HEAD:data.txt").trim()
  const object = join(away, ".git", "objects", id.slice(0, 2), id.slice(2))
  renameSync(object, `${object}.whole`)
  writeFileSync(object, "torn")
  renameSync(away, cluster.repository)
  await sleep(12_000)
  const seen = (await cluster.app()).commits.find((known) => commit.startsWith(known.commit))
  findings.expect(seen?.state !== "built", "a broken commit was built")
  findings.figures.brokenCommitWas = seen?.state ?? "not taken in"
  const broken = object.replace(away, cluster.repository)
  if (existsSync(`${broken}.whole`)) renameSync(`${broken}.whole`, broken)
  await cluster.climb(commit, "succeeded")
}

export const f14: Fault = { id: "F14", title: "trouble with git", run: failGit }
