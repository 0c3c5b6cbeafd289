import { expect, it } from "vitest"
import { projectOf } from "./detect.fixture.ts"
import { developmentRules } from "./proxy-settings.ts"

const vite = (proxy: string): [string, string] => [
  "vite.config.ts",
  `export default { server: { port: 3000, ${proxy} } }`,
]

it.each<[string, string, string[]]>([
  [...vite(`proxy: { "/api": "http://localhost:4000", '/ws/': target }`), ["/api localhost", "/ws"]],
  [
    ...vite(
      `proxy: { '^/api/.*': { target: 'http://api:1', headers: { a: '' }, rewrite: (p) => p.replace(/^\\/api/, '') } }`,
    ),
    ["/api api strip"],
  ],
  [...vite(`proxy: { '/api': { target: 'http://a', pathRewrite: { '^/api': '/v1' } } }`), ["? a"]],
  [...vite(`proxy: { '^/(api|auth)': 'http://a' }`), ["? a"]],
  [...vite(`proxy: {\n // '/old': 'http://a',\n '/new': 'http://b' }`), ["/new b"]],
  [...vite("proxy: makeProxy()"), ["?"]],
  [...vite("proxy: { [prefix]: url }"), ["?"]],
  [...vite("proxy: {}"), []],
  [...vite("open: true"), []],
  [
    "proxy.conf.json",
    '{ "/api/*": { "target": "http://localhost:1", "pathRewrite": { "^/api": "" } } }',
    ["/api localhost strip"],
  ],
  ["package.json", '{ "proxy": "http://localhost:5000" }', ["?"]],
])("reads %s: %s", (file, text, expected) => {
  const project = projectOf({ [file]: text })
  const rules = developmentRules(project)
  expect(
    rules.map(({ prefix = "?", host, strip }) =>
      [prefix || "/", host, strip && "strip"].filter(Boolean).join(" "),
    ),
  ).toEqual(expected)
})
