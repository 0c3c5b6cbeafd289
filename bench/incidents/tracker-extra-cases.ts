import { bad, type TrackerCase } from "./tracker-case.ts"

/** Further regressions of the tracker, which have been used to correct verification by use. */
export const trackerExtraCases: readonly TrackerCase[] = [
  bad("the dashboard redirects to itself", {
    code: "if (q.route === 'GET /' && r.status === 200) Object.assign(r, redirect('/', 302))",
  }),
  bad("tickets with comments return 500", {
    code: `if (q.route === 'GET /tickets/:id' && r.body.includes('<article>')) Object.assign(r, exception(q, 'ReferenceError: renderMarkdown is not defined'))`,
  }),
  bad("a permission check denies tickets to two thirds of the users", {
    code: "if (q.route === 'GET /tickets/:id' && r.status === 200 && Number(/\\d+/.exec(q.session.email)) % 3 > 0) Object.assign(r, errorPage(q, 403, 'You do not have access'))",
  }),
  bad("the JSON endpoints no longer accept the session cookie", {
    before: "if (q.path.startsWith('/api/')) delete q.cookies.session",
  }),
  bad("ticket lists are empty", {
    code: "if (['GET /', 'GET /tickets'].includes(q.route)) swap(/<table>.*<\\/table>/g, '<p>No tickets</p>')",
  }),
  bad("a new ticket redirects to /tickets/undefined", {
    code: "if (q.route === 'POST /tickets' && r.status === 303) r.headers.location = '/tickets/undefined'",
  }),
  bad("a fifth of requests time out on the connection pool", {
    before: `if (q.cookies.session && chance(0.2)) return { ...exception(q, 'TimeoutError: timeout exceeded when trying to connect'), status: 503, ms: 5000 }`,
  }),
  bad("the activity feed reports an error with status 200", {
    code: "if (q.route === 'GET /api/tickets/:id/activity' && r.status === 200) r.data = { error: 'Unknown field actor' }",
  }),
  bad("a rate limit counts all users together", {
    before:
      "if (q.cookies.session && Date.now() % 60000 > 35000) return errorPage(q, 429, 'Too many requests')",
  }),
  bad("changing the status hangs", {
    code: "if (q.route === 'POST /tickets/:id' && r.status === 303) r.ms = 45000",
  }),
  bad("assignees read undefined", {
    code: `swap(/class="assignee">\\w+/g, 'class="assignee">undefined')`,
  }),
  bad("the webhook is redirected to the sign-in page", {
    before: "if (q.path.startsWith('/webhooks/')) return redirect('/login', 302)",
  }),
  bad("comments are lost, with an error in the log", {
    before: `if (q.route === 'POST /tickets/:id/comments') return { ...redirect('/tickets/' + q.id), log: 'ERROR transaction rolled back: null value in column "author_id" violates not-null constraint' }`,
  }),
]
