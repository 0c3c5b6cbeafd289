import { nextGenerator, viteGenerator } from "../apps/generators.ts"

export type Release = { readonly version: string; readonly throws?: boolean }

export type Frontend = {
  readonly name: string
  /** The arguments of npx that generate the project in the current folder. */
  readonly generator: readonly string[]
  /** The files that a release adds to the generated project. Every chunk changes with the version. */
  readonly files: (release: Release) => Readonly<Record<string, string>>
  /** In order. Clicking `#NAME` shows a version in `#NAME-result`. */
  readonly interactions: readonly string[]
}

export const thrownMessage = "the cart is not configured"

export const frontends: readonly Frontend[] = [
  {
    name: "vite-shop",
    generator: viteGenerator,
    interactions: ["lazy", "navigate"],
    files: (release) => ({
      "src/lazy.js": lazyChunk(release),
      "src/About.jsx": aboutPage(release),
      "src/App.jsx": `import { lazy, Suspense, useEffect, useState } from "react"
const About = lazy(() => import("./About.jsx"))
${homePage(
  release,
  `<button id="navigate" onClick={() => { history.pushState({}, "", "/about"); show("about", true) }}>About</button>
    {shown.about && <Suspense><About /></Suspense>}`,
)}`,
    }),
  },
  {
    name: "next-shop",
    generator: nextGenerator,
    interactions: ["lazy", "action", "navigate"],
    files: (release) => ({
      "app/lazy.js": lazyChunk(release),
      "app/about/page.js": `"use client"\n${aboutPage(release)}`,
      "app/actions.js": `"use server"\nexport async function order() { return "${release.version}" }\n`,
      "app/page.js": `"use client"
import Link from "next/link"
import { useEffect, useState } from "react"
import { order } from "./actions.js"
${homePage(
  release,
  `<button id="action" onClick={async () => show("action", await order())}>Order</button>
    {shown.action && <p id="action-result">{shown.action}</p>}
    <Link id="navigate" href="/about" prefetch={false}>About</Link>`,
)}`,
    }),
  },
]

const lazyChunk = ({ version }: Release): string => `export const version = "${version}"\n`

const aboutPage = ({ version }: Release): string =>
  `export default function About() { return <p id="navigate-result">${version}</p> }\n`

const homePage = ({ version, throws }: Release, controls: string): string => `
${throws ? `if (typeof window !== "undefined" && !window.cart) throw new Error("${thrownMessage}")` : ""}
export default function Home() {
  const [shown, setShown] = useState({})
  const show = (name, value) => setShown((before) => ({ ...before, [name]: value }))
  useEffect(() => show("version", "${version}"), [])
  return <main>
    <h1>Shop</h1>
    {shown.version && <p id="version">{shown.version}</p>}
    <button id="lazy" onClick={async () => show("lazy", (await import("./lazy.js")).version)}>More</button>
    {shown.lazy && <p id="lazy-result">{shown.lazy}</p>}
    ${controls}
  </main>
}
`
