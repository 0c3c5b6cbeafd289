import { once } from "node:events"
import { createServer, type IncomingHttpHeaders } from "node:http"
import type { AddressInfo } from "node:net"
import { expect, it, onTestFinished } from "vitest"
import { frontPageProblem, type Login, lacksFrontPage, loadFrontPage } from "./front-page.ts"

type Reply = readonly [status: number, body?: string, headers?: Readonly<Record<string, string>>]

async function load(site: Readonly<Record<string, Reply>>, login?: Login) {
  const requests: IncomingHttpHeaders[] = []
  const server = createServer((request, response) => {
    requests.push(request.headers)
    const [status, body, headers] = site[request.url ?? ""] ?? [404]
    response.writeHead(status, { "content-type": "text/html", ...headers }).end(body)
  })
  onTestFinished(() => server.close().closeAllConnections())
  await once(server.listen(0, "127.0.0.1"), "listening")
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return { front: await loadFrontPage(address, "https://shop.example.com", login), requests }
}

const script = (src: string): Reply => [200, `<script src="${src}"></script>`]
const redirect = (location: string): Reply => [302, "", { location }]

it.for<[string, Record<string, Reply>, string | undefined]>([
  ["a page with its script", { "/": script("a.js"), "/a.js": [200, "start()"] }, undefined],
  ["a script of another site", { "/": script("https://cdn.example.org/a.js") }, undefined],
  ["a redirect within the site", { "/": redirect("/in"), "/in": [200, "<p>"] }, undefined],
  ["a missing script", { "/": script("/a.js") }, "its front page needs /a.js, which returns HTTP 404"],
  [
    "a missing style",
    { "/": [200, '<link rel="stylesheet" href="/a.css">'] },
    "needs /a.css, which returns HTTP 404",
  ],
  [
    "a page for a script",
    { "/": script("/a.js"), "/a.js": [200, "<!doctype html>"] },
    "returns a page instead",
  ],
  ["a script on localhost", { "/": script("http://localhost:5173/a.js") }, "which is on localhost"],
  ["a script without TLS", { "/": script("http://shop.example.com/a.js") }, "which uses HTTP"],
  ["a server error", { "/": [502] }, "https://shop.example.com/ returns HTTP 502"],
  ["a rejected host", { "/": [400] }, "returns HTTP 400"],
  ["the page of nginx", { "/": [200, "<title>Welcome to nginx!</title>"] }, "the web server's own page"],
  ["a redirect to itself", { "/": redirect("https://shop.example.com/") }, "takes HTTPS for HTTP"],
  ["a redirect to localhost", { "/": redirect("http://localhost:3000/in") }, "which no visitor can reach"],
  ["a redirect to a container", { "/": redirect("http://web/in") }, "which no visitor can reach"],
])("judges %s", async ([, site, problem]) => {
  expect(frontPageProblem((await load(site)).front)).toEqual(problem && expect.stringContaining(problem))
})

it.for<[Reply, boolean]>([
  [[404], true],
  [[401], true],
  [[401, "", { "www-authenticate": 'Basic realm="Shop"' }], false],
])("leaves the response %j to the verdict", async ([reply, isLacking]) => {
  const { front } = await load({ "/": reply })
  expect([frontPageProblem(front), lacksFrontPage(front)]).toEqual([undefined, isLacking])
})

it("sends the domain, the scheme and the login, as the router would", async () => {
  const { requests } = await load({ "/": [200] }, { username: "ana", password: "sesame" })
  expect(requests).toMatchObject([
    { host: "shop.example.com", "x-forwarded-proto": "https", authorization: `Basic ${btoa("ana:sesame")}` },
  ])
})
