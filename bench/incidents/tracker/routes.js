import { readFileSync } from "node:fs"
import { database } from "./database.js"
import { errorPage, exception, form, json, page, redirect } from "./responses.js"
import { addTicket, deletedId, latestTickets } from "./tickets.js"

const client = readFileSync(new URL("client.js", import.meta.url), "utf8")
const dayMs = 86_400_000
const token = () => Math.random().toString(36).slice(2).padEnd(12, "0")
const cookie = (name, value, more = "") => ({
  "set-cookie": `${name}=${value}; Path=/; HttpOnly; SameSite=Lax${more}`,
})
const alert = (text) => (text ? `<p role="alert">${text}</p>` : "")

const table = (tickets) =>
  `<table>${tickets.map(({ id, title, status, assignee }) => `<tr><td><a href="/tickets/${id}">#${id} ${title}</a></td><td class="status">${status}</td><td class="assignee">${assignee}</td></tr>`).join("")}</table>`

function signInPage(q, status, problem) {
  const csrf = q.cookies.csrf ?? token()
  const inputs =
    '<input name="email"><input type="password" name="password"><input type="checkbox" name="remember">'
  const r = page(q, "Sign in", alert(problem) + form("/login", csrf, inputs, "Sign in"), status)
  return { ...r, headers: { ...r.headers, ...cookie("csrf", csrf) } }
}

function signIn(q) {
  const { csrf, email, password, remember } = q.form ?? {}
  if (!csrf || csrf !== q.cookies.csrf) return errorPage(q, 403, "The form has expired")
  if (password !== `secret of ${email}`) return { ...signInPage(q, 401, "Wrong email or password"), ms: 90 }
  const id = token() + token()
  const expiresAt = Date.now() + (remember ? 30 : 1) * dayMs
  database.sessions.set(id, { email, csrf: token(), key: q.sessionKey, expiresAt })
  return { ...redirect("/", 303, cookie("session", id)), ms: 90 }
}

const newTicketPage = (q, status, problem) =>
  page(
    q,
    "New ticket",
    alert(problem) +
      form(
        "/tickets",
        q.session.csrf,
        '<input name="title"><textarea name="text"></textarea>',
        "Create ticket",
      ),
    status,
  )

function ticketPage(q, { id, title, status: state, assignee, comments }, status, problem) {
  const main = [
    alert(problem),
    `<dl><dt>Status</dt><dd class="status">${state}</dd><dt>Assignee</dt><dd class="assignee">${assignee}</dd></dl>`,
    "<p>Steps to reproduce, and the expected result.</p>".repeat(4 + (id % 9)),
    ...comments.map((text) => `<article>${text}</article>`),
    id % 8 === 0 ? `<p>Duplicate of <a href="/tickets/${deletedId}">#${deletedId}</a></p>` : "",
    form(`/tickets/${id}/comments`, q.session.csrf, '<textarea name="text"></textarea>', "Comment"),
    form(`/tickets/${id}`, q.session.csrf, '<select name="status"></select>', "Save"),
    '<button data-action="watch">Watch</button>',
  ]
  return page(q, `#${id} ${title}`, main.join(""), status)
}

function receiveBuild(q) {
  if (q.headers["x-signature"] !== "valid") return json({ error: "Invalid signature" }, 400)
  try {
    return json({ received: JSON.parse(q.body).build })
  } catch {
    return exception(q, "SyntaxError: Unexpected end of JSON input")
  }
}

const savedSearches =
  '<a href="/search?q=export">Search: export</a><a href="/search?q=guide">Search: guide</a>'

/** A route needs a session and the database unless it says otherwise. */
export const routes = {
  "GET /login": { isPublic: true, needs: false, handle: (q) => signInPage(q, 200) },
  "POST /login": { isPublic: true, handle: signIn },
  "POST /logout": {
    handle(q) {
      database.sessions.delete(q.cookies.session)
      return redirect("/login", 303, cookie("session", "", "; Max-Age=0"))
    },
  },
  "GET /": { handle: (q) => ({ ...page(q, "Dashboard", table(latestTickets(8)) + savedSearches), ms: 30 }) },
  "GET /tickets": {
    handle: (q) => ({ ...page(q, "Tickets", table(latestTickets(20)) + savedSearches), ms: 25 }),
  },
  "GET /search": {
    needs: "search",
    handle: (q) => ({
      ...page(q, "Search", table(latestTickets(3 + ((q.query.q?.length ?? 0) % 5), 30))),
      ms: 70,
    }),
  },
  "GET /reports": {
    handle: (q) => ({
      ...page(q, "Reports", `<p>${database.tickets.size} tickets</p>${table(latestTickets(5, 60))}`),
      ms: 250,
    }),
  },
  "GET /tickets/new": { handle: (q) => newTicketPage(q, 200) },
  "POST /tickets": {
    handle: (q) =>
      q.form?.title
        ? redirect(`/tickets/${addTicket(q.form.title)}`)
        : newTicketPage(q, 422, "Enter a title"),
  },
  "GET /tickets/:id": { handle: (q, ticket) => ticketPage(q, ticket, 200) },
  "POST /tickets/:id": {
    handle(q, ticket) {
      ticket.status = q.form?.status ?? ticket.status
      return redirect(`/tickets/${ticket.id}`)
    },
  },
  "POST /tickets/:id/comments": {
    handle(q, ticket) {
      if (!q.form?.text) return ticketPage(q, ticket, 422, "Enter a comment")
      ticket.comments = [...ticket.comments.slice(-9), q.form.text]
      return redirect(`/tickets/${ticket.id}`)
    },
  },
  "GET /api/notifications": {
    handle() {
      const items = latestTickets(Math.floor(3 * Math.random())).map(({ id, title }) => ({
        ticket: id,
        title,
      }))
      return json({ unread: items.length, items })
    },
  },
  "GET /api/tickets/:id/activity": {
    handle: (_q, { id, assignee, comments, watchers }) =>
      json({
        ticket: id,
        watchers,
        events: ["created", ...comments.map(() => "commented")].map((type) => ({ type, by: assignee })),
      }),
  },
  "POST /api/tickets/:id/watch": {
    handle: (_q, ticket) => json({ watching: true, watchers: ++ticket.watchers }),
  },
  "POST /webhooks/builds": { isPublic: true, handle: receiveBuild },
  "GET /assets/app.js": {
    isPublic: true,
    needs: false,
    handle: () => ({
      kind: "script",
      status: 200,
      headers: { "content-type": "text/javascript", "cache-control": "public, max-age=31536000, immutable" },
      body: client,
      ms: 2,
    }),
  },
}
