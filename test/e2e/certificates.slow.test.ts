import { mkdirSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { dirname, join } from "node:path"
import { afterAll, expect, it, vi } from "vitest"
import { acmeFiles } from "../../src/router/acme/account.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { Cluster } from "../support/cluster.ts"
import { smallPapi } from "../support/for-tests.ts"

vi.setConfig({ testTimeout: 6 * slowMinute })

const texts: string[] = []
const chat = createServer((request, response) => {
  let body = ""
  request.on("data", (part) => {
    body += String(part)
  })
  request.on("end", () => {
    texts.push(String(JSON.parse(body).text))
    response.end()
  })
}).listen(0, "127.0.0.1")

let cluster: Cluster | undefined
afterAll(async () => {
  chat.close()
  expect(await cluster?.close()).toEqual([])
}, slowMinute)

it("a host without a certificate is reported on its page and in one notification", async () => {
  const [http, https, authority] = await freePorts(3)
  const { port } = chat.address() as AddressInfo
  const pipeline = () =>
    smallPapi(`regions:
  - { name: production, host: shop.test, bake: 0s }
notify: [{ webhook: "http://127.0.0.1:${port}/", on: [hold] }]
`)
  const prepare = (dir: string): void => {
    const router = join(dir, "server/router")
    const { account } = acmeFiles(join(router, "certificates"))
    mkdirSync(dirname(account), { recursive: true })
    writeFileSync(join(router, "settings.json"), JSON.stringify({ http: `:${http}`, https: `:${https}` }))
    const directory = `https://127.0.0.1:${authority}/dir`
    writeFileSync(
      account,
      JSON.stringify({ mail: "ops@shop.test", termsAcceptedAt: "2026-12-01", directory }),
    )
  }
  const papi = await Cluster.open(0, pipeline, { prepare })
  cluster = papi
  papi.serve()
  papi.commit("first version", "none")
  await papi.add()
  const result = await papi.until(
    "the trouble",
    async () => {
      const app = await papi.app()
      return app.sentence.includes("over TLS") ? app : undefined
    },
    3 * slowMinute,
  )
  const reason = /^shop\.test has no certificate yet: .*ECONNREFUSED.*immunity certificate add\.$/
  expect(result).toMatchObject({
    tone: "bad",
    sentence: "shop.test is unreachable over TLS.",
    todo: expect.stringMatching(reason),
  })
  await papi.until("the notice", async () => texts[0], slowMinute)
  expect(texts).toEqual([expect.stringMatching(/^papi: shop\.test has no certificate yet: .*ECONNREFUSED/)])
})
