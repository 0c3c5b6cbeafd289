/**
 * `server`: a program that serves sources to developers. `debug`: a mode that shows internals to visitors. `basic`: a
 * framework's own server, which works but is not meant for production.
 */
export type DevelopmentSign = { readonly kind: "server" | "debug" | "basic"; readonly evidence: string }

/** The scripts with which development servers reload a page. */
const reloadScript =
  /<script[^<>]{0,200}?\bsrc=["']([^"'<>]{0,200}?(?:@vite\/client|livereload|browser-sync-client|reload-client|webpack-dev-server|webpack[_-]hmr|hmr-client|react-refresh|_next\/static\/development)[^"'<>?]{0,60})/i
const serverHeader = /^(Werkzeug|WSGIServer|Hexo)\b/
const debugPage =
  /<code>DEBUG = True<\/code>|Werkzeug Debugger|Rails\.root:|id="sfwdt|phpdebugbar|window\.ignite|Whoops container|id="djDebug"/

/** The sign in a response of a server or a mode that must not face the internet. */
export function developmentSignIn(
  headers: Readonly<Record<string, unknown>>,
  body: string,
): DevelopmentSign | undefined {
  const script = reloadScript.exec(body)?.[1]
  if (script !== undefined) return { kind: "server", evidence: `its page loads ${script}` }
  const server = [headers.server, headers["x-powered-by"]].map(String).find((name) => serverHeader.test(name))
  if (debugPage.test(body)) return { kind: "debug", evidence: "it shows visitors a debug page" }
  return server === undefined ? undefined : { kind: "basic", evidence: `it responds as ${server}` }
}
