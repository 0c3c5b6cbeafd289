import { rmSync } from "node:fs"
import { join } from "node:path"
import { page, protectedPath, type Shop, script } from "./shop.ts"

const generateWorker = `require("workbox-build").generateSW({
  globDirectory: "site", globPatterns: ["*.{html,js,txt}"], swDest: "site/sw.js",
  navigateFallback: "/index.html", skipWaiting: true, clientsClaim: true, sourcemap: false,
})`

/** A static site whose service worker precaches a page and a script, neither of them fingerprinted. */
export const workboxShop: Shop = {
  name: "workbox-shop",
  run: "static: site",
  interactions: ["api"],
  async write(project, { version, isFixed }) {
    if (version === "v1")
      await project.run(
        "npm",
        "install",
        "--no-audit",
        "--no-fund",
        "--no-save",
        "--prefix",
        ".",
        "workbox-build@7",
      )
    rmSync(join(project.folder, "site"), { recursive: true, force: true })
    project.write({
      ".gitignore": "node_modules\n",
      "site/index.html": page(version, "/app.js"),
      "site/app.js": `${script(version, "/cart.txt")}navigator.serviceWorker.register("/sw.js")\n`,
      "site/cart.txt": version,
      ...(!isFixed && { [`site${protectedPath}`]: "private" }),
    })
    await project.run(process.execPath, "--input-type=commonjs", "--eval", generateWorker)
  },
  deploy: async (_, port) => ({ url: `http://127.0.0.1:${port}/` }),
}
