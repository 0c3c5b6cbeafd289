import { expect, it } from "vitest"
import { complete, page } from "../../../core/exploration/run.fixture.ts"
import type { Recording, Run, SeenRequest, StepResult } from "../../../core/exploration/run.ts"
import { fails, verdictLines } from "../verdict.ts"
import type { FrontPage } from "./front-page.ts"
import { judgeSite, type Visit } from "./judge-site.ts"

const front: FrontPage = {
  ...{ url: "https://shop.example.com/", status: 200, location: undefined, development: undefined },
  ...{ isHtml: true, hasScripts: true, asksForLogin: false, isPlaceholder: false },
  assets: [{ url: "/shop.js", problem: undefined }],
}

const recorded = (steps: readonly Partial<StepResult>[], run: Partial<Run> = {}): Recording => ({
  plan: { steps: [], controls: [], endpoints: [], streams: [], survey: { at: 0, links: [] } },
  run: { ...complete, controls: [], observations: steps.map((step) => ({ ...page, ...step })), ...run },
  ...{ signIn: "none", submittedForms: 0, refusedForms: [], untried: [] },
})

const call = (endpoint: string, status: number, others: Partial<SeenRequest> = {}) => ({
  requests: [{ endpoint, path: endpoint.replace(/.* /, ""), isPage: false, status, ...others }],
})

const report = (visit: Partial<Visit>): string =>
  verdictLines(
    judgeSite(
      {
        front,
        recording: recorded([{}]),
        isApi: false,
        isSplit: true,
        leftOut: [],
        explain: fails,
        ...visit,
      },
      { evidence: [], notTried: ["uploading a file"], isConditional: false },
    ),
  ).join("\n")

const saving = {
  ...call("POST /api/notes", 201),
  entered: [{ form: "", name: "", label: "", value: "", marker: "m1" }],
}

it.for<[string, Partial<Visit>, RegExp]>([
  [
    "a page whose API responds",
    { recording: recorded([call("GET /api/items", 200)]) },
    /its API call got a response/,
  ],
  ["an API that needs an account", { recording: recorded([call("GET /api/me", 401)]) }, /returned HTTP 200/],
  [
    "a page whose own form has no handler",
    { recording: recorded([{}, call("POST /catalog", 405, { isPage: true })]) },
    /- reading what was saved/,
  ],
  ["an API without a front page", { front: { ...front, status: 404 }, isApi: true }, /returned HTTP 404/],
  [
    "one container without a browser",
    { recording: undefined, isSplit: false },
    /- the API calls of its scripts/,
  ],
  ["a site without a domain", { front: { ...front, url: "http://localhost:8102/" } }, /- HTTPS, because/],
  [
    "a text that is found again",
    { recording: recorded([{}, saving, { markers: ["m1"] }]) },
    /saved something and found it/,
  ],
  ["a text that is not found again", { recording: recorded([{}, saving, {}]) }, /- reading what was saved/],
  [
    "the path of another application",
    { recording: recorded([call("GET /api/items", 502)]), foreignPaths: ["/api"] },
    /- \/api, which another application serves/,
  ],
])("confirms %s, and lists what was not tried", ([, visit, detail]) => {
  expect(report(visit)).toMatch(/^This file works: .*\nNot tried:\n.*- uploading a file/s)
  expect(report(visit)).toMatch(detail)
})

it.for<[Partial<Visit>, string]>([
  [{ leftOut: ["api has the role none"] }, "it leaves out a part of the product: api has the role none"],
  [
    { front: { ...front, status: 401, asksForLogin: true }, recording: undefined },
    "its front page asks for a password",
  ],
  [
    { front: { ...front, status: 302, location: "https://id.example.org/in" } },
    "its front page redirects to https://id.example.org",
  ],
  [{ recording: "there is none" }, "only a browser can show that its page reaches its API"],
])("does not confirm what it could not see (%#)", ([visit, because]) => {
  expect(report(visit)).toContain(`This file is not confirmed: it runs, but ${because}`)
})

it.for<[Partial<Visit>, string]>([
  [
    { front: { ...front, status: 404 } },
    "returns HTTP 404 (if it is an API without a front page, add --api)",
  ],
  [
    { recording: recorded([{}], { otherOrigins: ["http://localhost:4000"] }) },
    "its page calls http://localhost:4000",
  ],
  [{ recording: recorded([{}], { otherOrigins: ["http://api:4000"] }) }, "its page calls http://api:4000"],
  [{ recording: recorded([call("GET /api/items", 502)]) }, "GET /api/items returns HTTP 502"],
  [{ recording: recorded([call("GET /api/items", 0)]) }, "GET /api/items gets no response"],
  [
    { recording: recorded([call("GET /api/items", 200, { isHtml: true })]) },
    "returns a page instead of data",
  ],
  [
    { recording: recorded([{}, call("POST /users", 500)]) },
    "no form could be submitted: POST /users returns HTTP 500",
  ],
  [{ recording: recorded([{}, call("POST /in", 403, { isPage: true })]) }, "POST /in returns HTTP 403"],
  [{ recording: recorded([{ text: [] }]) }, "its front page stays blank"],
])("names the request or the page that fails (%#)", ([visit, because]) => {
  expect(report(visit)).toMatch(/^This file does not work yet: /)
  expect(report(visit)).toContain(because)
})
