// The front end. The benchmark's browsers run it, with `ui` in place of the DOM.
const get = async (url) => (await fetch(url)).json()
const post = (url, data) =>
  fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(data) })

if (ui.isLanding) post("/collect", { event: "visit" })
if (ui.isSignedIn) ui.every("notifications", 5, () => get("/api/notifications"))

ui.onLoad("home", () => get("/api/recommendations"))
ui.onLoad("product", async ({ id }) => {
  const product = await get(`/api/products/${id}`)
  ui.show(`${product.name.trim()}: ${product.price.toFixed(2)}`)
})
ui.onLoad("search", () =>
  post("/graphql", { operationName: "Search", query: "query Search { search { cursor } }" }),
)
ui.onLoad("cart", () => get("/api/cart"))
ui.onLoad("checkout", () => get("/api/me"))
ui.onLoad("account", () =>
  Promise.all([get("/api/me"), get("/trpc/user.profile,loyalty.balance?batch=1&input=%7B%7D")]),
)
ui.onLoad("orders", () => get("/api/orders"))

ui.onClick("add", async ({ id, locale }) => {
  const { ok } = await (await post("/api/cart", { id })).json()
  if (ok) await ui.go(`/${locale}/cart`)
})
ui.onClick("buy", async ({ locale }) => {
  const { success } = await (await post("/checkout", { card: "tok_visa" })).json()
  if (success) await ui.go(`/${locale}/confirmation`)
})
