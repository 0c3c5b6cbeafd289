import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { removeFolder, temporaryFolder } from "../../../src/tools/demo/leftovers.ts"
import { type Application, type Setup, submit } from "./application.ts"

const sources = "/usr/share/wordpress"
const password = "a long password for tests"
const plugin = "wp-content/mu-plugins/footer.php"

let query: ((sql: string) => Promise<string>) | undefined

export const wordpress: Application = {
  name: "wordpress",
  needs: [sources, "/usr/bin/php", "/usr/sbin/mariadbd"],
  async generate(setup) {
    const { project } = setup
    // Debian replaces bundled libraries with links, and has a wp-config.php of its own.
    await project.run(
      "sh",
      "-c",
      `tar -c -h --ignore-failed-read --exclude=.htaccess -C ${sources} . | tar -x`,
    )
    const config = project
      .read("wp-config-sample.php")
      .replace("'database_name_here'", "'wordpress'")
      .replace("'username_here'", "'wordpress'")
      .replace("'password_here'", "getenv('DB_PASSWORD')")
      .replace("'localhost'", "getenv('DB_HOST')")
      .replace("<?php", "<?php\ndefine('WP_HTTP_BLOCK_EXTERNAL', true);")
    project.write({
      "wp-config.php": config,
      [plugin]:
        "<?php\nadd_action('wp_footer', function () { echo 'version-1'; });\nadd_filter('pre_option_show_avatars', '__return_zero');\nadd_filter('pre_wp_mail', '__return_true');\n",
    })
    return { DB_HOST: `127.0.0.1:${await startDatabase(setup)}`, DB_PASSWORD: password }
  },
  async install(page) {
    await page.goto("/")
    await page.fill("#weblog_title", "Notes")
    await page.fill("#user_login", "ana")
    await page.waitForFunction("document.querySelector('#pass1').value !== ''")
    await page.fill("#pass1", password)
    await submit(page, "#admin_email", "ana@example.com")
  },
  async signIn(page) {
    await page.goto("/wp-login.php?redirect_to=/wp-admin/profile.php")
    // The page moves the focus to the first field after a moment.
    await page.waitForFunction("document.activeElement.id === 'user_login'")
    await page.fill("#user_login", "ana")
    await submit(page, "#user_pass", password)
  },
  async isSignedIn(page) {
    await page.goto("/")
    return (await page.locator("#wpadminbar").count()) > 0
  },
  /** Uploads a file, which needs both the database and the data folder. */
  async write(page, text) {
    await page.goto("/wp-admin/media-new.php?browser-uploader")
    await page.setInputFiles("#async-upload", {
      name: `${text}.txt`,
      mimeType: "text/plain",
      buffer: Buffer.from(text),
    })
    await Promise.all([page.waitForEvent("load"), page.click("#html-upload")])
    return page.url().includes("upload.php")
  },
  async read(page) {
    const files = (await (
      await page.request.get("/?rest_route=/wp/v2/media&per_page=100")
    ).json()) as readonly {
      readonly source_url: string
    }[]
    return (
      await Promise.all(files.map(async ({ source_url }) => (await page.request.get(source_url)).text()))
    ).join(" ")
  },
  // The table of options also holds caches and the schedule, which any visit may update.
  async checksums() {
    const tables = "posts postmeta comments commentmeta users usermeta terms".split(" ")
    const sums = await query?.(`checksum table ${tables.map((name) => `wordpress.wp_${name}`).join()}`)
    return sums?.split("\n") ?? []
  },
  paths: ["/", "/wp-login.php", "/?p=1"],
  versionFile: plugin,
  addBug: (project) =>
    project.append(plugin, "add_action('template_redirect', function () { get_current_usr(); });\n"),
}

/** Starts MariaDB, and returns its port. */
async function startDatabase({ project, cleanup }: Setup): Promise<number> {
  const dir = cleanup.adopt(temporaryFolder("immunity-mariadb"), removeFolder)
  const [port = 0] = await freePorts(1)
  const common = [
    "--no-defaults",
    `--datadir=${join(dir, "data")}`,
    ...(process.getuid?.() === 0 ? ["--user=root"] : []),
  ]
  const socket = `--socket=${join(dir, "socket")}`
  await project.run("mariadb-install-db", ...common, "--skip-test-db")
  const server = spawn(
    "/usr/sbin/mariadbd",
    [...common, socket, `--port=${port}`, "--bind-address=127.0.0.1"],
    { stdio: "ignore" },
  )
  cleanup.defer(async () => void (server.kill("SIGKILL") && (await once(server, "exit"))))
  const sql = `create database wordpress; grant all on wordpress.* to wordpress@'127.0.0.1' identified by '${password}'`
  const run = (text: string): Promise<string> =>
    project.run("mariadb", "--no-defaults", socket, "--execute", text)
  await until("MariaDB", () => run(sql).then(() => true))
  query = run
  return port
}
