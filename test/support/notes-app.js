// A small application with accounts, for tests of the explorer. VARIANT names a fault or a harmless change.
import { randomBytes } from "node:crypto"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"

const variants = (process.env.VARIANT ?? "").split(",")
const has = (variant) => variants.includes(variant)
const [users, sessions, notes] = [new Map(), new Map(), new Map()]
const token = () => randomBytes(8).toString("hex")
const escaped = (value) => value.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
const field = (label, name, value = "", type = "text") =>
  `<label>${label} <input type="${type}" name="${name}" value="${escaped(value)}"></label>`
const form = (action, fields, button) =>
  `<form method="post" action="${action}">${fields}<button>${button}</button></form>`
const credentials = field("Email", "email", "", "email") + field("Password", "password", "", "password")

function noteForm(action, { title = "", body = "", hours = "" } = {}) {
  const more = has("new-field") ? '<label>Code <input name="code" required></label>' : ""
  const fields =
    field("Title", "title", title) + field("Text", "body", body) + field("Hours", "hours", hours, "number")
  return form(action, fields + more, has("redesign") ? "Keep it" : "Save")
}

function home(user) {
  const own = [...notes].filter(([, note]) => note.owner === user)
  const hours = own.reduce((sum, [, note]) => sum + Number(note.hours), has("total") ? 1 : 0)
  const titleOf = ({ title }) => escaped(has("escaped") ? escaped(title) : title)
  const rows = own.map(([id, note]) => `<li><a href="/notes/${id}">${titleOf(note)}</a></li>`)
  const handler = has("dead-button") ? "" : "help.hidden = false"
  return `<h1>Notes</h1><p>Total: ${hours} hours</p><ul>${rows.join("")}</ul>
    <a href="${has("redesign") ? "/compose" : "/notes/new"}">${has("redesign") ? "Write" : "New note"}</a>
    <a href="/settings">Settings</a> <a href="/logout">Sign out</a>
    <button id="tips" onclick="${handler}">${has("redesign") ? "Hints" : "Tips"}</button><p id="help" hidden>Be brief.</p>
    ${has("script") ? "<script>notebook.open()</script>" : ""}
    ${has("markup") ? `<p>${escaped('<img src=x onerror="document.title=1"><script>document.title=2</script>')}</p>` : ""}`
}

function settings(user) {
  const fields = field("Name", "name", user.name) + field("New password", "password", "", "password")
  const shown = has("no-form") ? "" : form("/settings", fields, "Update")
  return has("redesign")
    ? `<h1>Settings</h1><button onclick="panel.hidden = false">Profile</button><div id="panel" hidden>${shown}</div>`
    : `<h1>Settings</h1>${shown}`
}

function anonymous(path, input, signIn) {
  const { email, password } = input ?? {}
  if (path === "/signup" && input && !users.has(email)) users.set(email, { password, name: "" })
  if (path === "/signup" && input && has("sign-in-first")) return { to: "/login?registered=true" }
  if (input && users.get(email)?.password === password) return signIn(users.get(email))
  if (path === "/signup") return `<h1>Sign up</h1>${form("/signup", credentials, "Sign up")}`
  if (path !== "/login") return { to: "/login" }
  return `<h1>Sign in</h1>${form("/login", credentials, "Sign in")}<a href="/signup">Sign up</a>`
}

function signedIn(path, input, user) {
  const id = /^\/notes\/(\w+)$/.exec(path)?.[1]
  if (path === "/") return home(user)
  if (path === "/settings" && !input) return settings(user)
  if (path === "/settings") {
    if (has("500")) return { status: 500 }
    Object.assign(
      user,
      { name: input.name },
      (input.password || has("lockout")) && { password: input.password },
    )
    return { to: "/settings" }
  }
  if (path === (has("redesign") ? "/compose" : "/notes/new")) {
    if (!input || (has("new-field") && input.code !== "secret")) return `<h1>New note</h1>${noteForm(path)}`
    if (!has("unsaved"))
      notes.set(token(), { ...input, ...(has("unsaved-field") && { body: "" }), owner: user })
    return { to: "/" }
  }
  const note = notes.get(id)
  if (!note || (note.owner !== user && !has("exposed")))
    return path === "/login" ? { to: "/" } : { status: 404 }
  if (!input) return `<h1>Note</h1>${noteForm(path, note)}<a href="/">Back</a>`
  Object.assign(note, input, has("unsaved-number") && { hours: note.hours })
  return { to: "/" }
}

createServer(async (request, response) => {
  const path = request.url.split("?")[0]
  if (path === "/healthz") return response.end()
  const input =
    request.method === "POST" ? Object.fromEntries(new URLSearchParams(await text(request))) : undefined
  const session = request.headers.cookie?.replace("session=", "")
  if (path === "/logout") sessions.delete(session)
  const signIn = (user) => {
    const id = token()
    sessions.set(id, user)
    response.setHeader("set-cookie", `session=${id}`)
    return { to: "/" }
  }
  const result = sessions.has(session)
    ? signedIn(path, input, sessions.get(session))
    : anonymous(path, input, signIn)
  if (result.to) return response.writeHead(303, { location: result.to }).end()
  response.writeHead(result.status ?? 200, { "content-type": "text/html; charset=utf-8" })
  const footer = `<footer>${new Date().toISOString()} · request ${token()} · ${Math.ceil(Math.random() * 1e6)} visits</footer>`
  const beacon = process.env.BEACON ? `<script>fetch("${process.env.BEACON}").catch(() => {})</script>` : ""
  response.end(`<!doctype html><title>Notes</title>${result.status ? "Error" : result}${footer}${beacon}`)
}).listen(Number(process.env.PORT), process.env.HOST ?? "127.0.0.1")
