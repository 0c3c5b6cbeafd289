import { expect, it } from "vitest"
import { readPage } from "../../router/samples/read-page.ts"
import { referencesIn } from "./page-references.ts"

const referencesOf = (html: string) => referencesIn(readPage(html), new URL("https://shop.example/"))

it("follows navigation that is hidden only on small screens", () => {
  const html =
    '<nav class="hidden md:flex"><a href="/a?b=1&#x26;c=2">A</a></nav><p hidden><a href="/trap">B</a>'
  expect(referencesOf(html).links).toEqual(["/a?b=1&c=2"])
})

it.each([
  '<a href="/wish" title="a > b" rel="nofollow">',
  '<a href="/wish" @click="() => add()" data-method="post">',
  `<a href="/wish" title="${"a".repeat(3_000)}" REL = 'noopener NoFollow'>`,
  "<a href=/wish hx-post>",
])("does not follow the action %#", (html) => {
  expect(referencesOf(html)).toMatchObject({ links: [], disallowed: ["/wish"] })
})

it("resolves assets against the base", () => {
  const html =
    '<base href="/app/"><script src="a.js"></script><link rel=stylesheet href=a.css><img src="//cdn.example/a.png">'
  expect(referencesOf(html).assets).toEqual(["/app/a.js", "/app/a.css"])
})
