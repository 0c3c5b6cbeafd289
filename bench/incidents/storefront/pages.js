import { cartOf, product, someProducts } from "./catalog.js"
import { cookie, redirect } from "./responses.js"

const categories = ["women", "men", "kids", "home", "garden", "sale", "new", "gifts"]
const articles =
  "about contact careers press blog help shipping returns privacy terms imprint stores sizes warranty affiliates accessibility".split(
    " ",
  )

const link = (q, path, label) => `<a href="/${q.locale}/${path}">${label}</a>`
const price = (cents) => `<span class="price">$${(cents / 100).toFixed(2)}</span>`
const card = (q, { id, name, price: cents }) =>
  `<li class="card">${link(q, `products/${id}`, name)} ${price(cents)}</li>`
const grid = (q, count) =>
  `<ul>${someProducts(q, count)
    .map((item) => card(q, item))
    .join("")}</ul>`
const form = (action, fields, label) =>
  `<form method="post" action="${action}">${fields.map((name) => `<input name="${name}">`).join("")}<button>${label}</button></form>`
const prose = (count) => "<p>Made to last, and shipped within two working days.</p>".repeat(count)

function page(q, view, title, main, cache = "private, no-cache") {
  const hash = q.release === "baseline" ? "B3xK9q2a" : "C7mP4d1z"
  const isPersonal = cache.includes("no-store")
  const account = q.user ? link(q, "account", "Account") : link(q, "login", "Sign in")
  return {
    kind: "page",
    encodings: isPersonal ? [] : ["br", "gzip"],
    headers: {
      "content-type": "text/html; charset=utf-8",
      "cache-control": cache,
      "content-security-policy": "default-src 'self'; img-src 'self' https://cdn.example",
      "x-frame-options": "DENY",
      "referrer-policy": "strict-origin-when-cross-origin",
    },
    body: `<!doctype html><html lang="${q.locale}"><head><meta charset="utf-8"><title>${title} | Storefront</title>
<meta name="robots" content="${isPersonal ? "noindex" : "index, follow"}"><link rel="canonical" href="https://storefront.example${q.path}">
<link rel="stylesheet" href="/assets/app-${hash}.css"><script defer src="/assets/app-${hash}.js"></script></head>
<body data-view="${view}" data-id="${q.id}" data-locale="${q.locale}">
<nav>${categories.map((name) => link(q, name, name)).join("")}${link(q, "search?q=linen", "Search")}${link(q, "cart", "Cart")}${account}</nav>
<main><h1>${title}</h1>${main}</main>
<footer>${articles.map((name) => link(q, name, name)).join("")}</footer></body></html>`,
  }
}

const personal = (q, view, title, main) => page(q, view, title, main, "private, no-store")
const signedIn = (render) => (q) => (q.user ? render(q) : redirect(`/${q.locale}/login`, 302))

/** `/en` stands for every locale. */
export const pages = {
  "GET /": () => redirect("/en/", 302),
  "GET /en/": (q) => page(q, "home", "Welcome", grid(q, 8) + prose(6)),
  ...Object.fromEntries(
    categories.map((name) => [`GET /en/${name}`, (q) => page(q, "list", name, grid(q, 12))]),
  ),
  ...Object.fromEntries(
    articles.map((name) => [
      `GET /en/${name}`,
      (q) => page(q, "article", name, prose(30), "public, max-age=300"),
    ]),
  ),
  "GET /en/search": (q) => page(q, "search", "Search", q.random() < 0.15 ? "<p>No results</p>" : grid(q, 6)),
  "GET /en/products/:id": (q) =>
    page(
      q,
      "product",
      product(q.id).name,
      `${price(product(q.id).price)}<button data-action="add">Add to cart</button>${prose(8)}${grid(q, 4)}`,
    ),
  "GET /en/cart": (q) => {
    const items = cartOf(q).map((id) => card(q, product(id)))
    const main =
      items.length > 0 ? items.join("") + link(q, "checkout", "Checkout") : "<p>Your cart is empty</p>"
    return personal(q, "cart", "Cart", main)
  },
  "GET /en/checkout": (q) =>
    personal(q, "checkout", "Address", form(`/${q.locale}/address`, ["street", "city"], "Continue")),
  "POST /en/address": (q) =>
    redirect(`/${q.locale}/${q.random() < 0.05 ? "checkout?invalid=city" : "payment"}`),
  "GET /en/payment": (q) => personal(q, "payment", "Payment", '<button data-action="buy">Buy</button>'),
  "GET /en/confirmation": (q) => personal(q, "confirmation", "Thank you", prose(2)),
  "GET /en/login": (q) =>
    personal(
      q,
      "login",
      "Sign in",
      (q.query.has("failed") ? '<p class="error">Wrong email or password</p>' : "") +
        form("/login", ["email", "password"], "Sign in"),
    ),
  "POST /login": (q) =>
    q.body.password === "correct"
      ? { ...redirect("/en/account"), cookies: [cookie("session", `u${Math.floor(q.random() * 1e6)}`)] }
      : redirect("/en/login?failed=1"),
  "GET /en/account": signedIn((q) =>
    personal(q, "account", "Your account", `<p>Hello, customer ${q.user}</p>${link(q, "orders", "Orders")}`),
  ),
  "GET /en/orders": signedIn((q) => personal(q, "orders", "Your orders", prose(3))),
  "GET /admin": (q) =>
    q.hasToken ? personal(q, "admin", "Back office", prose(20)) : redirect("/en/login", 302),
}
