import { describe, expect, it } from "vitest"
import { htmlTraits } from "../../core/responses/html-traits.ts"
import { readPage } from "./read-page.ts"
import { maxBodyBytes } from "./sample.ts"

const signsIn = (html: string) => htmlTraits(readPage(html)).traits.map(({ name }) => name)
const page = (body: string) =>
  `<html><head><title>Shop</title></head><body><h1>Shop</h1>${body}</body></html>`

describe("signs of failed rendering", () => {
  it.each([
    ['<span class="price">$NaN</span>', "value"],
    ["<p>Hello, undefined!</p>", "value"],
    ["<h2>[object Object]</h2>", "value"],
    ['<img src="/images/undefined.png">', "url"],
    ["<p>{{ user.name }}</p>", "template"],
    ["<p>Total: <%= total %></p>", "template"],
    ["<span>translation missing: en.cart</span>", "translation"],
    ["<div>Something went wrong.</div>", "message"],
    ["<pre>TypeError: x is not a function\n    at render (/app/grid.js:14:22)</pre>", "trace"],
    ["<b>Fatal error</b>: Uncaught Error", "trace"],
    ["<p>Total: &lt;no value&gt;</p>", "value"],
    ['<nav class="hidden md:flex">Hello, undefined</nav>', "value"],
    ['<nav class="d-none d-lg-block">Hello, undefined</nav>', "value"],
    ['<div style="overflow: hidden" title="a hidden gem">$NaN</div>', "value"],
    ['<div hidden id="S:1"><b>$NaN</b></div>', "value"],
    ["<p hidden>Saved<p>$NaN", "value"],
    ["<p>Caf\u00c3\u00a9</p>", "encoding"],
  ])("finds %s", (body, sign) => {
    expect(signsIn(page(body))).toEqual([sign])
  })

  it("finds a page that breaks off, and a blank one", () => {
    expect(signsIn("<html><head></head><body><p>Items")).toEqual(["incomplete"])
    expect(signsIn("<html><head><title>Shop</title></head><body></body></html>")).toEqual(["blank"])
  })

  it.each([
    "<script>let a = undefined; b = '<p>NaN</p>'</script>",
    "<!-- <p>undefined</p> -->",
    "<p>A price of <code>undefined</code></p>",
    "<pre><code>TypeError: x is not a function</code></pre>",
    "<p>The behaviour of this function is undefined if the list is empty, so check its length first.</p>",
    "<div hidden><div>Oops</div><p>Something went wrong</p></div>",
    '<div class="alert d-none">An error occurred</div>',
    "<p hidden>Something went wrong</p>",
    "<ul><li hidden>Something went wrong<li>Chair</ul>",
    '<p class="hidden peer-invalid:block">Something went wrong</p>',
    '<div title="a > b" hidden>Something went wrong</div>',
    "<template><li>{{ name }}</li></template>",
    '<button @click="() => value = undefined">Clear</button>',
  ])("ignores %s", (body) => {
    expect(signsIn(page(body))).toEqual([])
  })

  it("ignores the shell of a single-page application, and omitted end tags", () => {
    expect(signsIn('<title>App</title><body><div id="root"></div><script src="/a.js"></script>')).toEqual([])
  })

  it("reads on after a hidden element", () => {
    expect(signsIn(page('<div hidden><div></div></div><input type="hidden"><p>NaN</p>'))).toEqual(["value"])
  })
})

describe("a hostile page", () => {
  const filled = (part: string) => part.repeat(maxBodyBytes / part.length)

  it.each([
    ["deep nesting", filled("<b>")],
    ["deep foreign nesting", filled("<svg>")],
    ["end tags without a start", "<b>".repeat(500) + filled("</i>")],
    ["nested forms", `<form>${"<b>".repeat(500)}${filled("<form>")}`],
    [
      "a huge attribute",
      `<a class="${filled("hidden ")}" style="${filled("display: ")}" href="${filled("&amp;")}">`,
    ],
    ["many attributes", `<a ${Array.from({ length: 100_000 }, (_, i) => `a${i}=1`).join(" ")}>`],
    ["unfinished markup", filled("<a <!-- &#")],
  ])("is read in linear time: %s", (_, body) => {
    const before = process.threadCpuUsage()
    signsIn(page(body))
    expect(process.threadCpuUsage(before).user).toBeLessThan(3e6)
  })

  it("is not taken for broken where it is nested too deeply to be read", () => {
    expect(signsIn(`<html><head></head><body>${"<b>".repeat(600)}Shop</body></html>`)).toEqual([])
  })
})
