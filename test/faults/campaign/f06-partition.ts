import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { errorText } from "../../../src/lib/error-text.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { Namespace, noNamespaces } from "./support/namespace.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { noPostgres, SharedStore } from "./support/shared.ts"
import { withTestbed } from "./support/testbed.ts"
import { Users } from "./support/users.ts"

const directions = ["both", "answers"] as const

/**
 * F6: partitions in both directions and in one: first between the router and one of two machines with
 * instances, then between the leaseholding control plane and the database.
 */
async function partition(findings: Findings, scale: Scale): Promise<void> {
  await betweenRouterAndInstances(findings, scale)
  if (noPostgres() === undefined) await betweenHolderAndDatabase(findings, scale)
  else findings.figures.database = `SKIPPED: ${noPostgres()}`
  findings.figures.notThere = "control plane and agents of other machines: npm run suite -- hosts cuts those"
}

async function betweenRouterAndInstances(findings: Findings, scale: Scale): Promise<void> {
  const far = new Namespace(1)
  const [listen = 0, near = 0] = await freePorts(2)
  const children: ChildProcess[] = []
  const instance = (words: readonly string[], host: string, port: number): void => {
    const [file = "", ...args] = [...words, process.execPath, "test/faults/campaign/app/server.js"]
    const env = { ...process.env, HOST: host, PORT: String(port), IMMUNITY_RELEASE: "same" }
    children.push(spawn(file, args, { env, stdio: "ignore" }))
  }
  try {
    instance([], "127.0.0.1", near)
    instance(far.before, far.there, 9_000)
    const to = ["--to", `127.0.0.1:${near}`, "--to", `${far.there}:9000`]
    const health = ["--health-path", "/healthz", "--health-interval", "500ms", "--health-timeout", "500ms"]
    const alone = [
      "router",
      "--listen",
      `127.0.0.1:${listen}`,
      ...to,
      ...health,
      "--connect-timeout",
      "500ms",
    ]
    children.push(spawn("bin/immunity", alone, { stdio: "ignore" }))
    const url = `http://127.0.0.1:${listen}/items`
    await until("the router", async () => (await fetch(url)).status === 200)
    await sleep(2_000)
    const users = new Users(`127.0.0.1:${listen}`, scale.rate)
    await sleep(2_000)
    for (const how of directions) {
      scale.log(`F6: router and instances, ${how}`)
      findings.runs += 1
      const already = (await users.served()).failed.length
      const cut = Date.now()
      far.cut(how)
      await sleep(scale.quick ? 6_000 : 20_000)
      const { failed } = await users.served()
      const mine = failed.slice(already)
      // Requests on their way to the other side are lost; after the ejection none may fail.
      const last = Math.max(0, ...mine.map(({ at }) => at - cut))
      findings.recoveries.push(last)
      findings.expect(last < 5_000, `users were still sent to a machine that was gone after ${last} ms`)
      findings.figures[`lostWhenCut_${how}`] = mine.length
      far.heal(how)
      await sleep(5_000)
    }
    const served = await users.stop()
    findings.requests += served.requests
  } catch (error) {
    findings.expect(false, errorText(error))
  } finally {
    for (const child of children) {
      const gone = once(child, "exit")
      if (child.exitCode === null && child.signalCode === null) {
        child.kill("SIGKILL")
        await gone
      }
    }
    far.close()
  }
}

async function betweenHolderAndDatabase(findings: Findings, scale: Scale): Promise<void> {
  const far = new Namespace(2)
  const [databasePort = 0] = await freePorts(1)
  const store = await SharedStore.open({ host: far.here, port: databasePort })
  await withTestbed(findings, scale, { store }, async (testbed) => {
    const { cluster } = testbed
    // This control plane starts first, so that agent, router and instances run on its side.
    const near = await testbed.settleOn(store.url)
    const url = `postgres://immunity@${far.here}:${databasePort}/immunity`
    const farPlane = cluster.beside("far", 7_300, { env: { IMMUNITY_DB: url }, before: far.before })
    farPlane.stay()
    testbed.users()
    await testbed.commands([near], 300)
    for (const how of directions) {
      scale.log(`F6: control plane and database, ${how}`)
      findings.runs += 1
      // The near control plane stops until its lease expires, so that the far one takes it.
      await near.end()
      const planes = [near, farPlane]
      await until("the far one to hold it", async () => (await store.holder(planes)).plane === farPlane)
      near.stay()
      await cluster.add(near)
      const good = cluster.commit(`good ${how}`, "none")
      await cluster.climb(good, ["queued", "provisioning", "verifying", "shifting"], near)
      const { epoch } = await store.holder(planes)
      const cut = performance.now()
      far.cut(how)
      findings.expect(await testbed.recovery(cut, epoch), "nobody took over")
      await cluster.climb(good, "succeeded", near)
      far.heal(how)
      await sleep(2_000)
    }
    await cluster.until(
      "the far one to be well again",
      async () => (await store.holder([near, farPlane])).plane.lives || undefined,
      60_000,
    )
    await testbed.checkForStrays(near)
  })
  far.close()
}

export const f06: Fault = {
  id: "F6",
  title: "machines that cannot reach each other",
  missing: noNamespaces,
  run: partition,
}
