import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { SMTPServer } from "smtp-server"
import { afterAll, expect, it, vi } from "vitest"
import { sharedFolder } from "../../src/testing/folders.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import { smallPapi } from "../support/for-tests.ts"
import { localhostIdentity } from "../support/localhost-identity.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 4 * slowMinute })

/** The received messages, by the path of their address; `mail` for the mail. */
const got = new Map<string, string>()
const chat = createServer(async (request, response) => {
  got.set(request.url ?? "", await text(request))
  response.writeHead(204).end()
}).listen(0, "127.0.0.1")

const publicUrl = "https://immunity.example"
const { key, cert } = await localhostIdentity()
const folder = sharedFolder()
const authority = join(folder, "authority.pem")
writeFileSync(authority, cert)
const mailServer = new SMTPServer({
  key,
  cert,
  secure: true,
  onAuth: ({ username, password }, _session, done) =>
    password === "p@ss" ? done(null, { user: username }) : done(new Error("wrong password")),
  onData: (stream, _session, done) =>
    void text(stream).then((raw) => {
      got.set("mail", raw.replaceAll("=\r\n", ""))
      done()
    }),
})
mailServer.on("error", () => undefined)
mailServer.listen(0, "127.0.0.1")

let cluster: Cluster | undefined
afterAll(async () => {
  chat.close()
  mailServer.close()
  expect(await cluster?.close()).toEqual([])
}, slowMinute)

it("a gate is announced in each notification format, with the pipeline and an approval link", async () => {
  const address = `http://127.0.0.1:${(chat.address() as AddressInfo).port}`
  const pipeline = ([sandbox, production]: readonly number[]) =>
    smallPapi(`regions:
  - { name: sandbox, listen: ${sandbox} }
  - { name: production, listen: ${production}, gate: button, bake: 0s }
metrics: http
notify:
  - { webhook: "${address}/plain" }
  - { slack: "${address}/slack" }
  - { teams: "${address}/teams" }
  - { discord: team-chat }
  - { mail: team@example.com }
  - { gitea: papi-on-gitea }
`)
  const papi = await Cluster.open(2, pipeline, {
    env: { NODE_EXTRA_CA_CERTS: authority },
    args: ["--public-url", publicUrl],
  })
  cluster = papi
  const server = { IMMUNITY_DIR: join(papi.dir, "server") }
  const set = (name: string, value: string) => immunity(["webhook", "set", name], server, value)
  const { port } = mailServer.server.address() as AddressInfo
  const mail = `smtps://immunity:p%40ss@localhost:${port}?from=immunity@example.com`
  expect((await set("post", mail)).stderr).toContain(
    "an SMTP URL must be stored under the name mail, not post",
  )
  expect((await set("mail", mail.replace(/\?.*/, ""))).stderr).toMatch(/^(?!.*p%40ss).*\?from=SENDER/)
  expect((await set("mail", mail)).stdout).toContain("notify: [{ mail: team@example.com }]")
  expect((await set("team-chat", `${address}/api/webhooks/1/x`)).code).toBe(0)
  const repository = `${address}/api/v1/repos/ana/papi`.replace("//", "//token@")
  expect((await set("papi-on-gitea", repository)).code).toBe(0)
  papi.serve()
  const commit = papi.commit("first version", "none")
  await papi.add()
  const formats = ["/plain", "/slack", "/teams", "/api/v10/webhooks/1/x", "mail"]
  await papi.until(
    "the notices",
    async () => (formats.every((format) => got.has(format)) ? true : undefined),
    2 * slowMinute,
  )
  const link = `${publicUrl}/a/papi/r/2`
  for (const format of formats) {
    expect(got.get(format), format).toContain(link)
    expect(got.get(format), format).toMatch(/sandbox ok (>|&gt;) production needs a decision/)
  }
  const status = await papi.until(
    "the commit status",
    async () => {
      const newest = got.get(`/api/v1/repos/ana/papi/statuses/${commit}`)
      return newest?.includes("needs a decision") ? newest : undefined
    },
    slowMinute,
  )
  expect(JSON.parse(status)).toMatchObject({
    context: "immunity/papi/production",
    state: "pending",
    target_url: link,
  })
  const url = link.replace(publicUrl, papi.url)
  expect((await fetch(url)).status).toBe(401)
  const page = await fetch(url, { headers: { cookie: `immunity=${papi.plane.token}` } }).then((response) =>
    response.text(),
  )
  expect(page).toContain("Approve")
})
