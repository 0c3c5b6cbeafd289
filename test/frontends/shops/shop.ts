import type { Project } from "../../apps/project.ts"

export type ShopRelease = { readonly version: string; readonly isFixed?: boolean }

/** A running site, with whatever stands between it and its visitors. */
export type Deployment = {
  readonly url: string
  /** Checks that hold whenever no rollout is in progress; returns a summary. */
  readonly checkAtRest?: () => Promise<string>
  readonly close?: () => void
}

/** A small site with one feature that version-skew protection could break. */
export type Shop = {
  readonly name: string
  /** The line of immunity.yaml that says how to run it. */
  readonly run: string
  readonly write: (project: Project, release: ShopRelease) => Promise<void>
  readonly deploy: (project: Project, port: number) => Promise<Deployment>
  /** In order. Clicking `#NAME` shows a version in `#NAME-result`. */
  readonly interactions: readonly string[]
}

/** Every release serves this file until the security fix. */
export const protectedPath = "/uploads/passport-17.jpg"

export const page = (version: string, script: string, more: string = ""): string =>
  `<!doctype html><body data-version="${version}"><button id="api">Cart</button>${more}<script src="${script}"></script>`

/** Fails on a page of another release. */
export const script = (version: string, apiPath: string): string => `
const show = (id, text) => document.body.append(Object.assign(document.createElement("p"), { id, textContent: text }))
if (document.body.dataset.version !== "${version}")
  throw new Error("the script of ${version} ran on a page of " + document.body.dataset.version)
show("version", "${version}")
document.querySelector("#api").onclick = async () => show("api-result", await (await fetch("${apiPath}")).text())
`

/** A server for these responses by path. `handler` is the code for other requests, with `send` in scope. */
export function server(
  { isFixed }: ShopRelease,
  responses: Readonly<Record<string, readonly [type: string, body: string, cacheControl?: string]>>,
  handler: string = "",
): string {
  const all = {
    ...responses,
    "/healthz": ["text/plain", "ok"],
    ...(!isFixed && { [protectedPath]: ["image/jpeg", "private"] }),
  }
  return `const responses = ${JSON.stringify(all)}
require("node:http").createServer((request, response) => {
  const url = new URL(request.url, "http://" + request.headers.host)
  const send = (status, type, body, cacheControl = "no-cache") =>
    response.writeHead(status, { "content-type": type, "cache-control": cacheControl }).end(body)
  if (responses[url.pathname]) return send(200, ...responses[url.pathname])
  ${handler}
  send(404, "text/plain", "not found")
}).listen(process.env.PORT, "127.0.0.1")
`
}
