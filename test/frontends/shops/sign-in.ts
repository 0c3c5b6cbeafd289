import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { page, type Shop, script, server } from "./shop.ts"

/** On another site than the shop, it returns the state by POST, as SAML and `response_mode=form_post` do. */
const identityProvider = createServer((request, response) => {
  const query = new URL(request.url ?? "", "http://localhost").searchParams
  response
    .writeHead(200, { "content-type": "text/html" })
    .end(
      `<form method="post" action="${query.get("back")}?state=${query.get("state")}"></form><script>document.forms[0].submit()</script>`,
    )
})

/** Like a server that keeps the state in memory, a release refuses a sign-in that another one began. */
export const signInShop: Shop = {
  name: "sign-in-shop",
  run: "start: node server.js",
  interactions: ["api", "sign-in"],
  async write(project, release) {
    if (!identityProvider.listening) await once(identityProvider.listen(0, "127.0.0.1"), "listening")
    const { version } = release
    const provider = `http://localhost:${(identityProvider.address() as AddressInfo).port}`
    const button = `<button id="sign-in" onclick="location = '${provider}/?state=${version}&back=' + origin + '/callback'">Sign in</button>`
    const callback = `if (url.pathname === "/callback")
    return send(url.searchParams.get("state") === "${version}" ? 200 : 403, "text/html", '<p id="sign-in-result">${version}</p>')`
    const responses = {
      "/": ["text/html", page(version, "/app.js", button)],
      "/app.js": ["text/javascript", script(version, "/cart")],
      "/cart": ["text/plain", version],
    } as const
    project.write({ "server.js": server(release, responses, callback) })
  },
  deploy: async (_, port) => ({
    url: `http://127.0.0.1:${port}/`,
    close: () => void identityProvider.close(),
  }),
}
