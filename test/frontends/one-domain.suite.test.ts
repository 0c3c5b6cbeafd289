// A Vite front end and its API share one address, and each has a good and a bad release while Chromium uses both.
// The files are those that `immunity init` writes, with shorter windows.

import { expect, it, onTestFinished } from "vitest"
import { sleep, until } from "../../src/testing/wait.ts"
import { viteGenerator } from "../apps/generators.ts"
import { Project } from "../apps/project.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"
import { clusterForTests } from "../support/for-tests.ts"
import { step } from "../support/steps.ts"

const cluster = await clusterForTests(0, () => "")

const page = (version: string, throws = false) => ({
  "src/App.jsx": `import { useEffect, useState } from "react"
${throws ? 'if (!window.cart) throw new Error("the cart is not configured")' : ""}
export default function App() {
  const [api, setApi] = useState()
  useEffect(() => void fetch("/api/products").then((one) => one.json()).then(setApi, () => setApi({})), [])
  return <main><h1>Shop</h1>{api && <p id="versions">${version} {api.version ?? "failed"}</p>}</main>
}\n`,
})

const server = (version: string, status = 200) => ({
  "server.js": `require("node:http").createServer(({ url }, response) => {
  const isFailing = url === "/products" && ${status} !== 200
  response.writeHead(isFailing ? ${status} : 200, { "content-type": "application/json" })
  response.end(JSON.stringify(isFailing ? {} : { version: "${version}" }))
}).listen(process.env.PORT, "127.0.0.1")\n`,
})

it.skipIf(noBrowser !== undefined)(
  "a front end and its API are released separately at one address",
  async () => {
    const browser = await openBrowser()
    onTestFinished(() => browser.close())
    cluster.serve()
    await until("the control plane", () => cluster.call("GET", "/v1/apps"))
    const [site, api] = [new Project("shop", cluster), new Project("shop-api", cluster)]
    const release = (project: Project, files: Record<string, string>) => {
      project.write(files)
      return project.commit("Change it")
    }
    const visit = async () => {
      const tab = await browser.newPage()
      try {
        await tab.goto(site.url)
        return await tab.innerText("#versions")
      } catch (error) {
        return String(error)
      } finally {
        await tab.close()
      }
    }
    /** What new visitors saw until the release had this outcome. */
    const seenDuring = async (project: Project, files: Record<string, string>, ...outcomes: string[]) => {
      const seen: string[] = []
      let isDone = false
      const visitors = (async () => {
        while (!isDone) seen.push((await Promise.all([visit(), sleep(1_500)]))[0])
      })()
      const sentence = await project.expectOutcome(release(project, files), ...outcomes).finally(() => {
        isDone = true
      })
      await visitors
      return {
        seen,
        summary: `${seen.length} visits, ${seen.filter((one) => !/^v\d a\d$/.test(one)).length} broken. ${sentence}`,
      }
    }

    await step("the front end alone", async () => {
      await site.run("npx", ...viteGenerator)
      await site.run("npm", "install", "--no-audit", "--no-fund")
      const proxy = `{ "/api": { target: "http://localhost:3000", rewrite: (path) => path.replace(/^\\/api/, "") } }`
      site.replace("vite.config.js", "plugins:", `server: { proxy: ${proxy} },\n  plugins:`)
      expect(await site.init("30s")).toContain("immunity app share shop-api --with shop")
      const first = release(site, page("v1"))
      await site.immunity("app", "add", ".")
      await site.expectOutcome(first, "succeeded")
      await expect
        .poll(async () => (await cluster.plane.app("shop")).sentence)
        .toContain("/api reaches shop instead of shop-api")
    })
    await step("the API", async () => {
      api.write({ ...server("a1"), "package.json": '{ "scripts": { "start": "node server.js" } }' })
      await api.init("30s")
      const first = api.commit("Deploy it")
      await api.immunity("app", "add", ".")
      await api.expectOutcome(first, "succeeded")
      await expect
        .poll(async () => (await cluster.plane.app("shop")).todo)
        .toContain("immunity app share shop-api --with shop")
      expect(await visit()).toBe("v1 failed")
      await api.immunity("app", "share", "shop-api", "--with", "shop", "--yes")
      await expect.poll(visit).toBe("v1 a1")
      await expect.poll(async () => (await cluster.plane.app("shop")).word).toBe("Healthy")
    })
    await step("a good release of the front end", async () => {
      const { seen, summary } = await seenDuring(site, page("v2"), "succeeded")
      expect(new Set(seen)).toEqual(new Set(["v1 a1", "v2 a1"]))
      return summary
    })
    await step("a good release of the API", async () => {
      const { seen, summary } = await seenDuring(api, server("a2"), "succeeded")
      expect(new Set(seen)).toEqual(new Set(["v2 a1", "v2 a2"]))
      return summary
    })
    await step("a front end that throws", async () => {
      const { seen, summary } = await seenDuring(site, page("v3", true), "failed", "halted")
      expect(new Set(seen)).toEqual(new Set(["v2 a2"]))
      return summary
    })
    await step("an API that fails", async () => {
      const { summary } = await seenDuring(api, server("a3", 500), "failed", "halted", "rolled-back")
      await expect.poll(visit).toBe("v2 a2")
      return summary
    })
  },
)
