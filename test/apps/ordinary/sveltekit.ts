import { type Application, forms, notesVisitor } from "./application.ts"

const about = "src/routes/version/+server.js"

/** The generator's demo with its default adapter, and sessions held in memory. */
export const sveltekit: Application = {
  name: "sveltekit",
  needs: [],
  async generate({ project }) {
    await project.run(
      "npx",
      ..."--yes sv@latest create . --template demo --no-types --no-add-ons --no-install".split(" "),
    )
    await project.run("npm", "install", "--package-lock-only", "--ignore-scripts", "--no-audit")
    project.write({
      "src/lib/server/store.js": `import { mkdirSync } from "node:fs"
mkdirSync("notes", { recursive: true })
export const sessions = new Map()
`,
      "src/hooks.server.js": `import { sessions } from "$lib/server/store.js"
export function handle({ event, resolve }) {
  event.locals.user = sessions.get(event.cookies.get("session"))
  return resolve(event)
}
`,
      [about]: 'export const GET = ({ url }) => new Response("version-1 at " + url.origin.trim())\n',
      "src/routes/login/+page.svelte": `${forms.signIn}\n`,
      "src/routes/login/+page.server.js": `import { redirect } from "@sveltejs/kit"
import { sessions } from "$lib/server/store.js"
export const actions = {
  async default({ request, cookies }) {
    const id = crypto.randomUUID()
    sessions.set(id, (await request.formData()).get("user"))
    cookies.set("session", id, { path: "/" })
    redirect(303, "/notes")
  },
}
`,
      "src/routes/notes/+page.svelte": `<script>let { data } = $props()</script>\n${forms.notes.replace("NAME", "{data.user}").replace("NOTES", "{data.notes}")}\n`,
      "src/routes/notes/+page.server.js": `import { appendFileSync, readFileSync } from "node:fs"
import { redirect } from "@sveltejs/kit"
export function load({ locals: { user } }) {
  if (!user) redirect(303, "/login")
  return { user, notes: readFileSync("notes/all.txt", { encoding: "utf8", flag: "a+" }) }
}
export const actions = {
  async default({ request, locals }) {
    if (locals.user) appendFileSync("notes/all.txt", (await request.formData()).get("note") + "\\n")
  },
}
`,
    })
    return undefined
  },
  ...notesVisitor(),
  paths: ["/version", "/sverdle", "/"],
  versionFile: about,
  addBug: (project) => project.replace(about, "url.origin", "url.orign"),
}
