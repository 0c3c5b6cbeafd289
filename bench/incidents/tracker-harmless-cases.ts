import type { TrackerCase } from "./tracker-case.ts"

export type HarmlessCase = TrackerCase & {
  /** Its frequency among good releases, roughly in percent. */
  readonly weight: number
  /** A second commit of this kind would change nothing. */
  readonly isOnce?: true
}

const harmless = (weight: number, name: string, more: Partial<HarmlessCase> = {}): HarmlessCase => ({
  name,
  isBad: false,
  weight,
  ...more,
})

/** Good releases of the tracker. Their patches can be applied on top of each other. */
export const trackerHarmlessCases: readonly HarmlessCase[] = [
  harmless(30, "no visible change"),
  harmless(12, "wording and markup change", {
    code: `swap('</footer>', '<span class="note-' + n + '">Shortcuts have changed</span></footer>')`,
  }),
  harmless(10, "the script is rebuilt", {
    before: "q.script = '/assets/app-' + (0x5f3a9c01 + 7919 * n).toString(16) + '.js'",
  }),
  harmless(8, "a new field in forms and JSON", {
    code: `swap('<button>Create', '<input name="field' + n + '"><button>Create'); if (r.data && r.status === 200) r.data['field' + n] = chance(0.5) ? 'high' : null`,
  }),
  harmless(6, "a new page", {
    before: "if (q.path === '/boards/team-' + n) { q.route = 'GET /tickets'; q.board = n }",
    code: `swap('</nav>', '<a href="/boards/team-' + n + '">Board</a></nav>'); if (q.board === n) swap('<h1>Tickets', '<h1>Board')`,
  }),
  harmless(3, "pages are 10 ms slower", { code: "if (r.kind === 'page') r.ms += 10" }),
  harmless(2, "a new deprecation warning in the log", {
    code: "if (q.route === 'GET /tickets') r.log ??= 'DeprecationWarning: the option sort' + n + ' will be removed'",
  }),
  harmless(2, "the release signs everybody out", { before: "q.sessionKey = 1 + n" }),
  harmless(2, "the reports page is removed", {
    isOnce: true,
    before: "if (q.path === '/reports') return errorPage(q, 404, 'Page not found')",
    code: `swap('<a href="/reports">Reports</a>', '')`,
  }),
  harmless(1, "the Watch button and its endpoint are removed", {
    isOnce: true,
    before: "if (q.path.endsWith('/watch')) return errorPage(q, 404, 'Not found')",
    code: `swap('<button data-action="watch">Watch</button>', '')`,
  }),
  harmless(2, "search moves, with a redirect", {
    isOnce: true,
    before:
      "if (q.path === '/search') return redirect('/find?q=' + q.query.q, 301); if (q.path === '/find') q.route = 'GET /search'",
    code: `swap('href="/search', 'href="/find')`,
  }),
  harmless(2, "stricter validation rejects some titles", {
    isOnce: true,
    before: "if (q.route === 'POST /tickets' && q.form.title.length < 8) q.form.title = ''",
  }),
  harmless(1, "the webhook returns 202", {
    isOnce: true,
    code: "if (q.route === 'POST /webhooks/builds' && r.status === 200) r.status = 202",
  }),
  harmless(1, "an empty poll returns 204", {
    isOnce: true,
    code: "if (r.data?.unread === 0) Object.assign(r, { status: 204, data: undefined })",
  }),
  harmless(3, "a user mistypes a password five times", { situation: "mistyped password" }),
  harmless(3, "all sessions expire overnight", { situation: "sessions expire overnight" }),
  harmless(2, "the database fails for some minutes", { situation: "database outage" }),
  harmless(2, "the search service fails for some minutes", { situation: "search outage" }),
  harmless(2, "a script calls the API without a session", { situation: "script without a session" }),
  harmless(1, "a script sends JSON that no release can parse", { situation: "script with malformed JSON" }),
  harmless(2, "a scanner tries 200 paths", { situation: "scan" }),
  harmless(2, "a new colleague signs in and looks around", { situation: "new colleague" }),
]
