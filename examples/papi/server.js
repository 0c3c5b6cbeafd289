// Papi: a small HTTP service, the application of the demo. `flaw` is what a bad commit changes.
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"

const { flaw, speed } = JSON.parse(readFileSync(new URL("./papi.json", import.meta.url), "utf8"))
const release = process.env.IMMUNITY_RELEASE ?? "none"
const hoard = []
let dying = false

const button = (label, path, body) => `<button>${label}</button>
<script>
  const cart = { items: [{ id: 1, price: 42 }] }
  const button = document.querySelector("button")
  button.onclick = async () => {
    await fetch("${path}", { method: "POST", body: JSON.stringify(${body}) })
    button.textContent = "Done"
  }
</script>`
const pages = new Map([
  ["/shop", '<h1>Shop</h1> <a href="/shop/1">A lamp</a>'],
  ["/shop/1", `<h1>A lamp</h1> ${button("Add to cart", "/cart", "{ id: 1 }")} <a href="/cart">Cart</a>`],
  // A cart has no `lines`, so this handler throws before it sends anything.
  [
    "/cart",
    `<h1>Cart</h1> ${button("Buy", "/checkout", flaw === "button" ? "cart.lines[0]" : "cart.items")}`,
  ],
])

const reviews = []
const escaped = (text) => text.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`)

async function reviewsPage(request, response) {
  if (request.method === "POST") {
    const form = new URLSearchParams(await text(request))
    // The form has no field `body`, so this version thanks the visitor and saves nothing.
    const review = form.get(flaw === "form" ? "body" : "review")
    if (review) reviews.unshift(review.slice(0, 200))
    reviews.splice(20)
    return response.writeHead(303, { location: "/reviews?thanks" }).end()
  }
  response.writeHead(200, { "content-type": "text/html; charset=utf-8", "x-release": release })
  response.end(`<!doctype html><html lang="en"><title>Reviews</title>
<body style="font: 1.5rem system-ui; margin: 3rem"><h1>Reviews</h1>
${request.url.endsWith("?thanks") ? "<p>Thank you for your review.</p>" : ""}
<form method="post"><label>Your review <input name="review"></label> <button>Send</button></form>
<ul>${reviews.map((review) => `<li>${escaped(review)}</li>`).join("")}</ul></html>`)
}

const server = createServer((request, response) => {
  const answer = (status, body) => {
    response.writeHead(status, { "content-type": "application/json", "x-release": release })
    response.end(JSON.stringify(body))
  }
  if (request.url === "/healthz") return answer(200, { ok: true })
  if (request.url.startsWith("/reviews"))
    return reviewsPage(request, response).catch(() => response.destroy())
  if (request.method === "GET" && pages.has(request.url)) {
    response.writeHead(200, { "content-type": "text/html; charset=utf-8", "x-release": release })
    return response.end(`<!doctype html><html lang="en"><title>Papi</title>${pages.get(request.url)}</html>`)
  }
  const write = request.method === "POST"
  request.resume()
  request.on("end", () => {
    if (write && flaw === "crash" && !dying) {
      dying = true
      setTimeout(() => process.exit(1), 1_000)
    }
    if (write && flaw === "leak") hoard.push(Buffer.alloc(4 * 1024 * 1024, 1))
    const failing = write && flaw === "errors" ? 0.4 : 0.001
    const slowly = write && flaw === "slow" ? 150 : 0
    setTimeout(
      () => {
        if (Math.random() < failing) {
          const error = failing < 0.1 ? "the database was busy" : "the batch was lost"
          console.error(`${new Date().toISOString()} Error: ${error}: ${request.method} ${request.url}`)
          return answer(500, { error })
        }
        if (flaw === "wrong") return answer(200, { price: -1 })
        return answer(200, { price: 42, items: Array.from({ length: 8 }, (_, i) => ({ id: i })) })
      },
      speed + Math.random() * speed + slowly,
    )
  })
})
server.keepAliveTimeout = 60_000
// START_MS simulates the startup time of a real service.
const listen = () => server.listen(Number(process.env.PORT), process.env.HOST ?? "127.0.0.1")
server.on("listening", () => console.log(`${new Date().toISOString()} papi listens`))
setTimeout(listen, Number(process.env.START_MS ?? 0))
process.on("SIGTERM", () => server.close(() => process.exit(0)))
