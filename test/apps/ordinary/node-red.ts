import type { Page } from "playwright-core"
import type { Application } from "./application.ts"

const password = "a long password for tests"

/** Calls the editor's API with the token that the editor keeps in the browser. */
async function call(
  page: Page,
  path: string,
  body?: object,
): Promise<{ readonly status: number; readonly text: string }> {
  const token = await page.evaluate("JSON.parse(localStorage.getItem('auth-tokens'))?.access_token")
  const init = {
    method: body ? "POST" : "GET",
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    body: JSON.stringify(body),
  }
  return page.evaluate(
    `fetch("${path}", ${JSON.stringify(init)}).then(async (r) => ({ status: r.status, text: await r.text() }))`,
  )
}

/** The published package with a settings file. It keeps its flows in the home folder. */
export const nodeRed: Application = {
  name: "node-red",
  needs: [],
  async generate({ project }) {
    project.write({
      ".gitignore": "node_modules\n",
      "package.json": JSON.stringify({
        name: "flows",
        scripts: { start: "node-red --settings settings.js" },
      }),
      "settings.js": `module.exports = {
  uiPort: process.env.PORT || 1880,
  flowFile: "flows.json",
  credentialSecret: "tests",
  telemetry: { enabled: false },
  adminAuth: {
    type: "credentials",
    users: async (username) => (username === "ana" ? { username, permissions: "*" } : null),
    authenticate: async (username, password) =>
      username === "ana" && password === "${password}" ? { username, permissions: "*" } : null,
  },
  editorTheme: { page: { title: "version-1" }, tours: false, palette: { catalogues: [] } },
}
`,
    })
    await project.run("npm", "install", "--package-lock-only", "--ignore-scripts", "--no-audit", "node-red")
    return undefined
  },
  async signIn(page) {
    await page.goto("/")
    await page.fill("#node-dialog-login-username", "ana")
    await page.fill("#node-dialog-login-password", password)
    await page.click("#node-dialog-login-submit")
    await page.waitForSelector("#red-ui-header-button-deploy")
  },
  isSignedIn: async (page) => (await call(page, "/settings")).status === 200,
  write: async (page, label) => (await call(page, "/flow", { label, nodes: [] })).status === 200,
  read: async (page) => (await call(page, "/flows")).text,
  paths: ["/", "/auth/login", "/theme"],
  versionFile: "settings.js",
  addBug: (project) =>
    project.replace(
      "settings.js",
      "  flowFile",
      '  httpAdminMiddleware: (request, _, next) => next(request.path === "/theme" ? request.user.theme : undefined),\n$&',
    ),
  addCrash: (project) =>
    project.append("settings.js", "setTimeout(() => module.exports.cache.clear(), 120_000)\n"),
}
