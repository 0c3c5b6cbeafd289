// The application of the tutorial: private notes behind a sign-in, in SQLite. It is not meant for real data.
import { createServer } from "node:http"
import { text } from "node:stream/consumers"
import { signIn, signUp, userOf } from "./accounts.js"
import { database } from "./database.js"
import { accountPage, notesPage } from "./pages.js"

const show = (body, status = 200) => ({ status, headers: { "content-type": "text/html" }, body })
const redirect = (location, headers) => ({ status: 303, headers: { location, ...headers } })

function startSession({ email = "", password = "" }) {
  const token = signIn(email, password)
  if (!token) return show(accountPage("Sign in", "The email or the password is wrong."), 401)
  return redirect("/notes", { "set-cookie": `session=${token}; Path=/; HttpOnly; SameSite=Lax` })
}

const signedIn = (route) => (form, user) => (user ? route(form, user) : redirect("/signin"))

const routes = {
  "GET /": () => redirect("/notes"),
  "GET /healthz": () => show("ok"),
  "GET /signin": () => show(accountPage("Sign in")),
  "POST /signin": startSession,
  "GET /signup": () => show(accountPage("Sign up")),
  "POST /signup": (form) => {
    if (form.email && form.password) signUp(form.email, form.password)
    return startSession(form)
  },
  "GET /notes": signedIn((_, user) =>
    show(notesPage(database.prepare("SELECT title, body FROM notes WHERE user_id = ?").all(user))),
  ),
  "POST /notes": signedIn((form, user) => {
    database
      .prepare("INSERT INTO notes (user_id, title, body) VALUES (?, ?, ?)")
      .run(user, form.title ?? "", form.body ?? "")
    return redirect("/notes")
  }),
}

async function respond(request) {
  const route = routes[`${request.method} ${request.url.split("?")[0]}`]
  if (!route) return show("Not found", 404)
  const form = Object.fromEntries(new URLSearchParams(await text(request)))
  return route(form, userOf(/\bsession=([\w-]+)/.exec(request.headers.cookie ?? "")?.[1] ?? ""))
}

createServer(async (request, response) => {
  const { status, headers, body } = await respond(request).catch((error) => {
    console.error(error)
    return show("Internal error", 500)
  })
  response.writeHead(status, headers).end(body)
}).listen(process.env.PORT ?? 3000, process.env.HOST ?? "127.0.0.1")
