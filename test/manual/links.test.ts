import { existsSync, globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it } from "vitest"
import { pages, proseOf } from "./pages.ts"

/** As GitHub derives them from headings. */
const anchorsOf = (text: string) =>
  [...proseOf(text).matchAll(/^#+ (.+)/gm)].map(([, title = ""]) =>
    title
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  )

const anchors = new Map(pages.map(({ file, text }) => [file, anchorsOf(text)]))

const links = pages.flatMap(({ file, text }) =>
  [...proseOf(text).matchAll(/\]\((?!https?:|mailto:)([^)#\s]*)#?([^)\s]*)\)/g)].map(([, path, anchor]) => ({
    from: file,
    to: path ? join(dirname(file), path) : file,
    anchor,
  })),
)

const linkedFrom = (file: string) => links.filter(({ from }) => from === file).map(({ to }) => to)

it("every link leads to a file, and to a heading of it", () => {
  expect(links.length).toBeGreaterThan(500)
  const dead = links.filter(
    ({ to, anchor }) => !existsSync(to) || (anchor && !anchors.get(to)?.includes(anchor)),
  )
  expect(dead).toEqual([])
})

it("every page that a message, a comment or a manifest names exists", () => {
  const files = globSync("{src,web,deploy,examples,scripts,sim,bench}/**/*.{ts,tsx,mjs,yaml,sh}")
  const named = files.flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(/(?<![\w/])docs\/[\w/-]+\.md/g)].map(([page]) => ({
      file,
      page,
    })),
  )
  expect(named.length).toBeGreaterThan(10)
  expect(named.filter(({ page }) => !existsSync(page))).toEqual([])
})

it("the index lists every page of the manual", () => {
  const listed = ["docs/README.md", ...linkedFrom("docs/README.md")]
  const manual = [...anchors.keys()].filter((file) => /^docs\/(?!internals|adr)/.test(file))
  expect(manual.filter((file) => !listed.includes(file))).toEqual([])
})

it("the troubleshooting page has a row for every state of an application", () => {
  const ranking = readFileSync("src/core/status/status.ts", "utf8")
  const states = [...ranking.matchAll(/named\("(.+?)"/g)].map(([, name]) => name)
  const rows = [...readFileSync("docs/operate/troubleshooting.md", "utf8").matchAll(/^\| (.+?) \|/gm)]
  expect(states.length).toBeGreaterThan(20)
  expect(rows.flatMap(([, names = ""]) => names.split(", "))).toEqual(expect.arrayContaining(states))
})
