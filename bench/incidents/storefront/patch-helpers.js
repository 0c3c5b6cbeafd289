import { asset, redirect } from "./responses.js"
import { route } from "./routes.js"

/** The functions that a patch can call. Only `chance` works in `before`, where there is no response yet. */
export const patchHelpers = (q, r) => ({
  chance: (share) => Math.random() < share,
  /** Replaces text in a page or script. */
  swap(from, to) {
    r.body = r.body.replaceAll(from, to)
  },
  /** Calls `edit` with each object of the JSON response that has the field. */
  each(field, edit, value = r.data) {
    visit(value, (object) => field in object && edit(object))
  },
  /** Appends code to the bundle. A later `ui.onClick` or `ui.onLoad` replaces the handler of the same name. */
  script(code) {
    if (r.route === "GET /assets/app.js") r.body += `\n${code}`
  },
  /** Responds as the unpatched application does to another request. */
  serve(method, path) {
    Object.assign(r, route({ ...q, method, path }))
  },
  serveScript(code) {
    Object.assign(r, asset("script", "text/javascript", code), { status: 200, data: undefined })
  },
  redirect(location, status) {
    Object.assign(r, redirect(location, status), { data: undefined })
  },
  /** Whether this visitor is in the share that gets an experiment. A cookie keeps the choice. */
  variant(share) {
    if (!q.cookies.experiment) {
      q.cookies.experiment = Math.random() < share ? "b" : "a"
      r.cookies.push(`experiment=${q.cookies.experiment}; Path=/; SameSite=Lax`)
    }
    return q.cookies.experiment === "b"
  },
})

function visit(value, act) {
  if (typeof value !== "object" || value === null) return
  for (const child of Object.values(value)) visit(child, act)
  act(value)
}
