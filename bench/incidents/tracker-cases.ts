import { bad, type TrackerCase } from "./tracker-case.ts"

/** Typical regressions of an application that is behind a sign-in. */
export const trackerCases: readonly TrackerCase[] = [
  bad("nobody can sign in", { before: "if (q.route === 'POST /login') q.form.password = ''" }),
  bad("every form returns 403", { before: "if (q.form) q.form.csrf = 'stale'" }),
  bad("saving returns 500 with a new exception", {
    before: `if (q.form && q.path.startsWith('/tickets')) return exception(q, 'DatabaseError: column "updated_by" of relation "tickets" does not exist')`,
  }),
  bad("the webhook gets 400", {
    before: "if (q.route === 'POST /webhooks/builds') q.headers['x-signature'] = ''",
  }),
  bad("the ticket page shows a template error with status 200", {
    code: `if (q.route === 'GET /tickets/:id' && r.status === 200) swap(/<dl>.*<\\/dl>/g, "<pre>TemplateSyntaxError: Could not parse the remainder: '{{ ticket.assignee.name'</pre>")`,
  }),
  bad("every signed-in page returns 500", {
    code: `if (r.kind === 'page' && q.session) Object.assign(r, exception({ ...q, session: undefined }, "TypeError: Cannot read properties of undefined (reading 'avatarUrl')"))`,
  }),
  bad("search returns 500 without a log line", {
    before: "if (q.route === 'GET /search') return errorPage(q, 500, 'Something went wrong')",
  }),
  bad("the route for comments is lost", {
    before: "if (q.route === 'POST /tickets/:id/comments') return errorPage(q, 404, 'Page not found')",
  }),
  bad("validation rejects every new ticket", {
    before: "if (q.route === 'POST /tickets') q.form.title = ''",
  }),
  bad("the notification poll returns 500", {
    before: `if (q.route === 'GET /api/notifications') return exception(q, 'TypeError: notifications.filter is not a function')`,
  }),
  bad("the ticket list takes 6s", {
    code: "if (q.route === 'GET /tickets' && r.status === 200) r.ms += 6000",
  }),
  bad("sign-in succeeds but sets no session", {
    code: "if (q.route === 'POST /login' && r.status === 303) delete r.headers['set-cookie']",
  }),
  bad("the rebuilt script is missing", {
    code: "swap('app-5f3a9c01.js', 'app-77d0e2b4.js')",
  }),
]
