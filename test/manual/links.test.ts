import { existsSync, globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it } from "vitest"
import { anchorOf, pages, proseOf } from "./pages.ts"

const anchorsOf = (text: string) =>
  [...proseOf(text).matchAll(/^#+ (.+)/gm)].map(([, title = ""]) => anchorOf(title))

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
  const manual = [...anchors.keys()].filter((file) => /^docs\/(?!internals)/.test(file))
  expect(manual.filter((file) => !listed.includes(file))).toEqual([])
})
