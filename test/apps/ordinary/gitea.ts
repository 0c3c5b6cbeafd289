import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { fetchedPrograms } from "../../support/fetched.ts"
import { type Application, submit } from "./application.ts"

const program = join(fetchedPrograms("gitea", "IMMUNITY_GITEA"), "gitea")
const password = "a long password for tests"
const footer = "custom/templates/custom/footer.tmpl"

/** The released program with its settings. */
export const gitea: Application = {
  name: "gitea",
  needs: [program],
  async generate({ project }) {
    copyFileSync(program, join(project.folder, "gitea"))
    const secret = async (kind: string): Promise<string> =>
      (await project.run(program, "generate", "secret", kind)).trim()
    project.write({
      Procfile: "web: ./gitea web --port $PORT\n",
      [footer]: "version-1\n",
      "custom/conf/app.ini": `[database]
DB_TYPE = sqlite3
[server]
OFFLINE_MODE = true
DISABLE_SSH = true
[security]
INSTALL_LOCK = true
SECRET_KEY = ${await secret("SECRET_KEY")}
INTERNAL_TOKEN = ${await secret("INTERNAL_TOKEN")}
[oauth2]
JWT_SECRET = ${await secret("JWT_SECRET")}
[cron.update_checker]
ENABLED = false
`,
    })
    return undefined
  },
  async install(page) {
    await page.goto("/user/sign_up")
    await page.fill("#user_name", "ana")
    await page.fill("#email", "ana@example.com")
    await page.fill("#password", password)
    await submit(page, "#retype", password)
  },
  async signIn(page) {
    await page.goto("/user/login")
    await page.fill("#user_name", "ana")
    await submit(page, "#password", password)
  },
  async isSignedIn(page) {
    await page.goto("/user/settings")
    return page.url().endsWith("/user/settings")
  },
  /** Creates a repository with a first commit. */
  async write(page, text) {
    await page.goto("/repo/create")
    if (!page.url().endsWith("/repo/create")) return false
    await page.evaluate("document.querySelector('[name=auto_init]').checked = true")
    await submit(page, "#repo_name", text)
    return page.url().endsWith(`/ana/${text}`)
  },
  async read(page) {
    const repositories = (await (
      await page.request.get("/api/v1/users/ana/repos?limit=50")
    ).json()) as readonly { readonly name: string }[]
    const readme = async (name: string): Promise<string> =>
      (await page.request.get(`/ana/${name}/raw/branch/main/README.md`)).text()
    return (await Promise.all(repositories.map(({ name }) => readme(name)))).join(" ")
  },
  paths: ["/", "/api/v1/version", "/api/healthz"],
  versionFile: footer,
  // Gitea sends status 200 before it renders, so only a template that does not parse makes requests fail.
  addBug: (project) => project.append(footer, "{{if .Title}}\n"),
}
