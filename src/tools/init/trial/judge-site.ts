// Decides what a running application's front page and a browser's visit prove.
import type { Recording, SeenRequest } from "../../../core/exploration/run.ts"
import { namesLocalhost } from "../variables/own-address.ts"
import { fails, type Verdict } from "../verdict.ts"
import { type FrontPage, lacksFrontPage } from "./front-page.ts"

export type Visit = {
  /** Absent for an application without HTTP. `frontPageProblem` has found nothing in it. */
  readonly front: FrontPage | undefined
  /** A text says why no browser has used it. */
  readonly recording: Recording | string | undefined
  /** The owner says that it has no front page. */
  readonly isApi: boolean
  /** Its page and its API come from different containers, so only a browser shows that they fit together. */
  readonly isSplit: boolean
  /** Other applications serve these paths. */
  readonly foreignPaths?: readonly string[] | undefined
  /** The parts of the repository that the file does not run, each as a clause. */
  readonly leftOut: readonly string[]
  /** Adds the cause from the application's log to a failed request. */
  readonly explain: (problem: string) => Verdict
}

/** `known`: what the caller's own observations prove, and what they leave open. */
export function judgeSite(visit: Visit, known: Omit<Extract<Verdict, { kind: "works" }>, "kind">): Verdict {
  const { front, recording = "of --no-explore", isApi, leftOut } = visit
  const used = typeof recording === "object" ? recording : undefined
  if (front && lacksFrontPage(front) && !isApi)
    return visit.explain(
      `its front page ${front.url} returns HTTP ${front.status} (if it is an API without a front page, add --api)`,
    )
  const problem = front && used && browserProblem(used, front, visit.foreignPaths)
  if (problem !== undefined) return problem.isLogged ? visit.explain(problem.text) : fails(problem.text)
  const saving = used && savingIn(used)
  const notTried = [
    ...(front ? untriedOf(front, recording, saving) : []),
    ...(visit.foreignPaths?.length
      ? [`${visit.foreignPaths.join(", ")}, which another application serves`]
      : []),
    ...known.notTried,
    "anything that needs the network, such as mail, payments and signing in with another provider",
  ]
  const because = [
    leftOut.length > 0 && `it leaves out a part of the product: ${leftOut.join("; ")}`,
    front?.asksForLogin &&
      "its front page asks for a password. To try what is behind it, run: immunity init --check --login USER:PASSWORD",
    front?.location &&
      `its front page redirects to ${new URL(front.location).origin}, which the trial cannot follow`,
    front?.hasScripts &&
      visit.isSplit &&
      !used &&
      `only a browser can show that its page reaches its API, and ${recording}`,
  ].find((one) => typeof one === "string")
  if (because !== undefined) return { kind: "unconfirmed", because, notTried }
  const calls = used?.run.observations[0]?.requests.filter(({ isPage }) => !isPage).length ?? 0
  const evidence = [
    ...known.evidence,
    front && `${front.url} returned HTTP ${front.status}`,
    front?.assets.length &&
      `its ${front.assets.length === 1 ? "script or style" : `${front.assets.length} scripts and styles`} loaded`,
    calls > 0 && `its ${calls === 1 ? "API call" : `${calls} API calls`} got a response`,
    used?.signIn === "succeeded" && "a browser signed in",
    saving === "confirmed" && "a browser saved something and found it again",
  ].filter((part) => typeof part === "string")
  return { kind: "works", evidence, notTried, isConditional: known.isConditional }
}

function untriedOf(
  front: FrontPage,
  recording: Recording | string,
  saving: Saving | undefined,
): readonly string[] {
  const https = front.url.startsWith("https:") ? [] : ["HTTPS, because production has no domain"]
  if (typeof recording === "string")
    return [
      ...https,
      `${front.hasScripts ? "the API calls of its scripts, and saving" : "saving"} something, because ${recording}`,
    ]
  const { blockedHosts, otherOrigins = [] } = recording.run
  const foreign = [...new Set([...blockedHosts, ...otherOrigins.map((origin) => new URL(origin).host)])]
  return [
    ...https,
    recording.signIn === "failed" &&
      "what needs an account, because the browser could not sign up or sign in",
    saving === undefined && "saving something, because the browser submitted no form",
    saving === "unconfirmed" &&
      "reading what was saved: the browser submitted a form, and did not find its text again",
    foreign.length > 0 && `what its pages load from ${foreign.slice(0, 5).join(", ")}`,
  ].filter((part) => typeof part === "string")
}

const isWrite = ({ endpoint }: SeenRequest): boolean => !/^(GET|HEAD|OPTIONS) /.test(endpoint)

const describe = ({ endpoint, path, status, isHtml }: SeenRequest): string =>
  `${endpoint.replace(/ .*/, "")} ${path.replace(/\?.*/, "")} ${status === 0 ? "gets no response that the browser accepts" : `returns ${isHtml && status === 200 ? "a page instead of data" : `HTTP ${status}`}`}`

/** `isLogged`: a request has reached the application, whose log may name the cause. */
function browserProblem(
  { run: { observations, otherOrigins = [], blockedHosts } }: Recording,
  front: FrontPage,
  foreignPaths: readonly string[] = [],
): { readonly text: string; readonly isLogged: boolean } | undefined {
  const site = new URL(front.url)
  const stray = otherOrigins.find((origin) => {
    const { hostname } = new URL(origin)
    return namesLocalhost(hostname) || !hostname.includes(".") || hostname === site.hostname
  })
  if (stray !== undefined)
    return {
      text: `its page calls ${stray}, which no visitor of ${site.origin} can reach. Make that address relative, such as /api, or give it to the build in a variable`,
      isLogged: false,
    }
  const own = (all: readonly SeenRequest[]) =>
    all.filter(({ path }) => !foreignPaths.some((prefix) => path.startsWith(prefix)))
  const [first] = observations
  const all = own(observations.flatMap(({ requests }) => requests))
  // A page that only a proxy or a front end returns for an API's path shows that the API is missing.
  const isLost = ({ status, isHtml, path, isPage }: SeenRequest): boolean =>
    !isPage &&
    Boolean(isHtml) &&
    [200, 404, 405].includes(status) &&
    /^(\/\/[^/]+)?\/(api|graphql)\b/.test(path)
  const isFailed = (request: SeenRequest): boolean =>
    request.status === 0 || request.status >= 500 || isLost(request)
  const call = own(first?.requests ?? []).find(isFailed)
  if (call) return { text: `its front page calls its API, and ${describe(call)}`, isLogged: true }
  const isRefused = (request: SeenRequest): boolean =>
    isFailed(request) ||
    request.status === 404 ||
    (request.status === 403 && request.isPage) ||
    ([403, 405].includes(request.status) && Boolean(request.isHtml))
  // One failure may come from an awkward value that the browser has entered.
  const writes = all.filter(isWrite)
  const refused = writes.some(({ status, isHtml }) => status > 0 && status < 400 && !isHtml)
    ? undefined
    : writes.find(isRefused)
  if (refused) return { text: `no form could be submitted: ${describe(refused)}`, isLogged: true }
  const isBlank = observations.every(({ text, hasElements }) => text.length === 0 && !hasElements)
  const exception = first?.problems.find(({ kind }) => kind !== "dependency")?.message
  return isBlank && front.hasScripts && blockedHosts.length + foreignPaths.length === 0
    ? { text: `its front page stays blank in a browser${exception ? `: ${exception}` : ""}`, isLogged: false }
    : undefined
}

type Saving = "confirmed" | "unconfirmed"

/** A marker on a page that was loaded anew shows that the application has stored what was typed. */
function savingIn({ run: { observations } }: Recording): Saving | undefined {
  const writing = observations.flatMap(({ requests }, at) => (requests.some(isWrite) ? at : []))
  if (writing.length === 0) return undefined
  const isStored = writing.some((at) =>
    observations
      .slice(at)
      .some(
        ({ isFresh, markers }) =>
          isFresh &&
          observations[at]?.entered.some(({ marker }) => marker !== undefined && markers.includes(marker)),
      ),
  )
  return isStored ? "confirmed" : "unconfirmed"
}

/** Whether an exploration of each release would find anything to use. */
export const isExplorable = ({ run }: Recording): boolean =>
  run.controls.length > 0 || run.observations.some(({ hasElements }) => hasElements)
