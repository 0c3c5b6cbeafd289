const navigation =
  '<a href="/">Dashboard</a><a href="/tickets">Tickets</a><a href="/tickets/new">New ticket</a><a href="/reports">Reports</a>'

export const form = (action, csrf, inputs, label) =>
  `<form method="post" action="${action}"><input type="hidden" value="${csrf}" name="csrf">${inputs}<button>${label}</button></form>`

export function page({ session, id, script }, title, main, status = 200) {
  const header = session ? `<nav>${navigation}</nav>${form("/logout", session.csrf, "", "Sign out")}` : ""
  const data = session
    ? ` data-view="${id && status === 200 ? "ticket" : "other"}" data-id="${id || ""}" data-csrf="${session.csrf}"`
    : ""
  return {
    kind: "page",
    status,
    headers: { "content-type": "text/html; charset=utf-8" },
    body: `<!doctype html><html lang="en"><head><meta charset="utf-8"><title>${title} - Tracker</title><script src="${script}" defer></script></head><body${data}><header>${header}</header><main><h1>${title}</h1>${main}</main><footer>Tracker</footer></body></html>`,
  }
}

export const json = (data, status = 200) => ({
  kind: "api",
  status,
  headers: { "content-type": "application/json" },
  body: "",
  data,
  ms: 6,
})

export const redirect = (location, status = 303, headers = {}) => ({
  kind: "redirect",
  status,
  headers: { location, ...headers },
  body: "",
})

export const errorPage = (q, status, message) => ({
  ...(/^\/(api|webhooks)\//.test(q.path) ? json({ error: message }, status) : page(q, message, "", status)),
  kind: "error",
})

/** The response to an exception that no handler caught. */
export const exception = (q, message) => ({
  ...errorPage(q, 500, "Something went wrong"),
  log: `${message}\n    at handle (/app/routes.js:84:17)\n    at route (/app/respond.js:61:10)`,
})
