import assert from "node:assert/strict"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { get } from "node:http"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest"
import { giveAccount, hasPebble, pebble } from "../../src/router/acme/pebble.fixture.ts"
import { secureFetch } from "../../src/router/tls/secure-fetch.fixture.ts"
import { sleep } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { stopAtFirstFailure } from "../support/for-tests.ts"
import { progress } from "../support/steps.ts"
import { Hosts } from "./network.ts"
import { Site } from "./site.ts"
import { Users } from "./users.ts"

const impossible = Hosts.impossible() ?? (hasPebble ? undefined : "pebble is not installed")
const all = [0, 1, 2]
let hosts: Hosts
let site: Site
const cleanUps: (() => unknown)[] = []

const primary = (): string => join(site.dir, "server", "router")

const config = (): string => `version: 1
app: shop
start: node server.js
run: { keep: 0 }
skewProtection: none
regions:
  - name: prod
    servers: [a, b, c]
    routers: [a, b, c]
    listen: ":${site.listen}"
    host: shop.test
    sticky: { cookie: user, instance: true }
    canary: [50%, 100%]
    compare: { for: 15s, warmup: 1s }
    bake: 0s
`

const via = (host: number) => ({ host: hosts.address(host), localAddress: hosts.clientAddress })

/** The instance that serves a request. */
const request = (host: number, headers: Record<string, string>): Promise<string> =>
  new Promise((resolve, reject) => {
    get({ ...via(host), port: site.listen, headers, agent: false }, (response) => resolve(text(response))).on(
      "error",
      reject,
    )
  })

const sample = (host: number, delay = "0"): Promise<readonly string[]> =>
  Promise.all(Array.from({ length: 20 }, (_, user) => request(host, { cookie: `user=${user}`, delay })))

const poolsOn = async (host: number): Promise<string> =>
  [...new Set((await sample(host)).map((id) => id.split("-").at(-2)))].sort().join()

const serves = (host: number, pools: string): Promise<true> =>
  site.until(`router ${host} to serve ${pools}`, async () => (await poolsOn(host)) === pools || undefined)

const reaches = (number: number, phase: string): Promise<{ readonly sentence: string }> =>
  site.until(`rollout ${number} to be ${phase}`, async () =>
    (await site.app()).rollouts.find((one) => one.number === number && one.phase === phase),
  )

function load(host: number): Users {
  const users = new Users(site.listen, 30, undefined, via(host))
  cleanUps.push(() => users.stop())
  return users
}

async function shareCertificate(): Promise<void> {
  const challenged = hosts.address(1)
  const account = await pebble({
    http: `${challenged}:80`,
    https: `${challenged}:443`,
    seconds: 3_600,
    cleanUp: (step) => cleanUps.push(step),
  })
  await giveAccount(join(primary(), "certificates"), account)
  const responses = await site.until("HTTPS on every router", () =>
    Promise.all(all.map((host) => secureFetch(`${hosts.address(host)}:443`, "shop.test"))),
  )
  assert.equal(new Set(responses.map(({ serial }) => serial)).size, 1)
  progress("a certificate was validated at b, and all routers serve it")
}

async function cutOffControlPlane(): Promise<void> {
  const users = all.map(load)
  site.commit("good", 5)
  for (const host of all) await serves(host, "r1,r2")
  for (const host of all) hosts.isolateFromControlPlane(host, true)
  await sleep(25_000)
  assert.match(JSON.stringify((await site.app()).problems), /server a/)
  for (const host of all) assert.deepEqual(await sample(host), await sample(0))
  assert.equal(await poolsOn(0), "r1,r2")
  progress(`cut off for 25s, and the routers agree on every client. ${(await site.app()).sentence}`)
  for (const host of all) hosts.isolateFromControlPlane(host, false)
  // Slow requests are in flight on a replica when the old instances are stopped.
  const slow: Promise<readonly string[]>[] = []
  const timer = setInterval(() => slow.push(sample(1, "4000")), 2_000)
  await reaches(2, "succeeded").finally(() => clearInterval(timer))
  for (const id of (await Promise.all(slow)).flat()) assert.match(id, /^shop-prod-/)
  await Promise.all(users.map((one) => one.stop()))
  const seen = users.flatMap((one) => one.seen)
  assert.deepEqual(
    seen.filter(({ failure }) => failure),
    [],
  )
  progress(`the rollout finished: ${seen.length} requests, none failed`)
}

async function rollBackWithoutOneRouter(): Promise<void> {
  site.commit("bad", 5)
  for (const host of all) await serves(host, "r2,r3")
  hosts.isolateFromControlPlane(2, true)
  const cutAt = Date.now()
  all.map(load)
  for (const host of [0, 1]) await serves(host, "r2")
  progress(`a and b stopped serving the bad release ${Date.now() - cutAt}ms after c was cut off`)
  progress((await reaches(3, "rolled-back")).sentence)
  hosts.isolateFromControlPlane(2, false)
  await site.until(
    "c to get the new table",
    async () =>
      !readFileSync(join(site.dir, "c/router/state.json"), "utf8").includes('"pool":"r3"') || undefined,
  )
  await site.until(
    "the bad instances to stop",
    async () =>
      !(await Promise.all(site.servers.map((one) => site.running(one)))).join().includes("-r3-") || undefined,
  )
  process.kill(Number(readFileSync(join(site.dir, "c/router/router.pid"), "utf8")), "SIGKILL")
  await serves(2, "r2")
  const { text: lines } = await site.call<{ text: string }>("GET", "/v1/apps/shop/access-log")
  for (const server of site.servers)
    assert.ok(lines.includes(`"router":"${server}"`), `no lines of ${server}`)
  progress("c caught up, and its router was restarted after a crash")
}

describe.skipIf(impossible !== undefined)("a router on each of three hosts", () => {
  let hasFailed = false
  stopAtFirstFailure()
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === "fail"
  })

  beforeAll(async () => {
    hosts = Hosts.up(all.length)
    site = new Site(hosts, 3, false, await freePorts(3))
  })

  afterAll(async () => {
    if (hasFailed) progress(`the logs are in ${site.dir}`)
    await Promise.all(cleanUps.map((cleanUp) => cleanUp()))
    const leftovers = await site.close(hasFailed)
    hosts.down()
    expect(leftovers).toEqual([])
  })

  it("gets a first release", async () => {
    mkdirSync(primary(), { recursive: true, mode: 0o700 })
    writeFileSync(join(primary(), "settings.json"), '{ "http": "none", "https": "none" }')
    await site.open()
    // Without a graceful shutdown, an instance that is stopped before it has drained fails its requests.
    const abrupt = readFileSync(join(site.dir, "repository/server.js"), "utf8").replace(/process\.on.*/, "")
    site.commit("first", 5, { "immunity.yaml": config(), "server.js": abrupt })
    await site.call("POST", "/v1/apps", { url: `${site.dir}/repository`, app: "shop" })
    await reaches(1, "succeeded")
  })

  it("serves the certificate that one of them validated", shareCertificate)

  it("keeps its split and fails no request while the control plane's machine is cut off", cutOffControlPlane)

  it("rolls back while one router is cut off, which then catches up", rollBackWithoutOneRouter)
})
