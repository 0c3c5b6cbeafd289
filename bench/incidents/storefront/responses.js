export const json = (data, cache = "private, no-store") => ({
  kind: "api",
  data,
  headers: { "content-type": "application/json; charset=utf-8", "cache-control": cache },
})

export const refusal = (status, code) => ({ ...json({ error: { code } }), status })

export const redirect = (location, status = 303) => ({
  kind: "redirect",
  status,
  body: "",
  encodings: [],
  headers: { location, "cache-control": "no-store" },
})

export const asset = (kind, type, body) => ({
  kind,
  body,
  headers: { "content-type": type, "cache-control": "public, max-age=31536000, immutable" },
})

export const cookie = (name, value) => `${name}=${value}; Path=/; HttpOnly; Secure; SameSite=Lax`
