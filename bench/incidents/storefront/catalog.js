const names = [
  "Linen shirt",
  "Wool scarf",
  "Canvas bag",
  "Desk lamp",
  "Tea kettle",
  "Rain jacket",
  "Notebook",
]
const warehouses = ["berlin", "leeds", "lyon", "porto", "turin", "ghent", "malmo", "graz"]

export const product = (id) => ({
  id,
  name: names[id % names.length],
  price: 499 + ((id * 137) % 9000),
  currency: "USD",
  available: id % 11 !== 0,
  image: { url: `https://cdn.example/${id}.webp`, width: 800 },
  rating: id % 4 === 0 ? null : 3 + (id % 20) / 10,
  tags: ["new", "organic", "gift"].slice(0, id % 4),
  ...(id % 5 === 0 && { discount: { percent: 10 + (id % 3) * 5 } }),
})

export const someId = ({ random }) => 1 + Math.floor(random() * 900)

export const someProducts = (q, count) => Array.from({ length: count }, () => product(someId(q)))

/** A map keyed by names, of which each product has a few. */
export const stockOf = (id) =>
  Object.fromEntries(warehouses.filter((_, i) => (id + i) % 3 === 0).map((name) => [name, id % 40]))

export const cartOf = ({ cookies }) => (cookies.cart ? cookies.cart.split("-").map(Number) : [])

export const order = (q) => ({
  id: `ord_${Math.floor(q.random() * 1e9).toString(36)}`,
  status: ["paid", "paid", "shipped", "shipped", "cancelled"][Math.floor(q.random() * 5)],
  total: product(someId(q)).price,
  createdAt: "2026-03-14T09:26:53Z",
  trackingCode: q.random() < 0.5 ? null : `TR${someId(q)}`,
  ...(q.random() < 0.15 && { giftNote: "Happy birthday" }),
})
