import { join } from "node:path"
import { expect, it } from "vitest"
import type { Operation } from "../../src/api/contract/operation.ts"
import { reads } from "../../src/api/contract/reads.ts"
import type { InstanceView, TimelineEntry } from "../../src/api/contract/views.ts"
import { writeAccess } from "../../src/auth/access-file.ts"
import { hashOfToken } from "../../src/auth/users.ts"
import { CoreWorld } from "../../src/testing/core-world.ts"
import { servedRoutes } from "../../src/testing/served-routes.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { processesOf } from "../../src/tools/demo/leftovers.ts"
import { apiAlone } from "../support/api-alone.ts"
import { clusterForTests } from "../support/for-tests.ts"
import { immunity } from "../support/run.ts"

const pipeline = (app: string, port: number | undefined): string => `version: 1
app: ${app}
build: { command: echo built-by-${app} }
start: echo logged-by-${app} && exec node server.js
run: { health: { path: /healthz, every: 200ms, healthy: 1 }, drain: 1s }
regions: [{ name: production, listen: ${port}, size: 2, bake: 0s, compare: { for: 5s, warmup: 0s } }]
metrics: http
`
const cluster = await clusterForTests(2, ([port]) => pipeline("papi", port))
const reader = "imm_reader-of-papi"
/** Pages do not declare their query parameters. */
const pageQuery = ["source", "build", "region", "q"]

type Subject = {
  readonly app: string
  readonly commit: string
  readonly instance: string
  readonly job: string
}

async function deploy(app: string, repository: string): Promise<Subject> {
  const commit = cluster.commit(`subject-of-${app}`, "none", {}, repository)
  await cluster.add(cluster.plane, app, repository)
  const instance = await cluster.until(
    `an instance of ${app}`,
    async () =>
      (await cluster.call<InstanceView[]>("GET", `/v1/apps/${app}/servers`)).find(({ weight }) => weight > 0),
    slowMinute,
  )
  return {
    app,
    commit: commit.slice(0, 7),
    instance: instance.id,
    job: `${app}-build-${commit.slice(0, 12)}-1`,
  }
}

/** Each parameter with each foreign value, alone and beside another parameter that has a permitted value. */
function queriesOf(
  names: readonly string[],
  own: Subject,
  foreign: Subject,
): readonly Record<string, string>[] {
  const mixed = names.flatMap((name) =>
    Object.values(foreign).flatMap((value) =>
      names.map((other) => ({ [other]: own.instance, [name]: value })),
    ),
  )
  return [{}, ...mixed]
}

/** The event stream is read from its beginning until `last` arrives; an error response is read to its end. */
async function read(url: string, token: string, last: string): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, "last-event-id": "0" }
  const response = await fetch(`${cluster.url}${url}`, { headers, redirect: "manual" })
  if (!response.headers.get("content-type")?.startsWith("text/event-stream")) return response.text()
  let text = ""
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk
    if (text.includes(last)) break
  }
  return text
}

it(
  "shows a reader of one application nothing of another on any route, page or stream",
  async () => {
    cluster.serve()
    const repository = cluster.repositoryOf("other", "examples/papi", pipeline("bank", cluster.ports[2]))
    const [own, foreign] = await Promise.all([deploy("papi", cluster.repository), deploy("bank", repository)])
    cluster.commit("second-of-bank", "none", {}, repository)
    const hash = await cluster.until(
      "evidence",
      async () =>
        (await cluster.plane.timeline("bank")).find(({ evidence }: TimelineEntry) => evidence)?.evidence,
      slowMinute,
    )
    const last = "the last event"
    await cluster.call("POST", "/v1/apps/papi/pause", { reason: last })
    await writeAccess(join(cluster.dir, "server", "access.json"), {
      people: [],
      tokens: [
        {
          name: "reader",
          apps: { papi: "look" },
          hash: hashOfToken(reader),
          until: Date.now() + 10 * slowMinute,
        },
      ],
      private: true,
    })

    const { api } = await apiAlone(new CoreWorld())
    const routes = servedRoutes(api).flatMap((route) => (route.startsWith("get ") ? [route.slice(4)] : []))
    const leaks = new Set<string>()
    for (const route of routes) {
      const declared = Object.values<Operation>(reads).find(({ path }) => path === route)
      // A stream that is limited to another application stays silent, so it has no last event to wait for.
      const names =
        declared?.type === "text/event-stream" ? [] : declared ? Object.keys(declared.query ?? {}) : pageQuery
      for (const app of route.includes("{app}") ? [own.app, foreign.app] : [""])
        for (const query of app === foreign.app ? [{}] : queriesOf(names, own, foreign)) {
          const parameters: Record<string, string> = { app, n: "1", hash }
          const path = route.replaceAll(
            /\{(\w+)\}/g,
            (_, name: string) => parameters[name] ?? foreign.instance,
          )
          const text = await read(`${path}?${new URLSearchParams(query)}`, reader, last)
          // A response may repeat what the request contained, and a refusal names the application.
          const repeated = [app, ...Object.values(query)].filter((value) => value !== "")
          const rest = repeated
            .reduce((left, value) => left.replaceAll(value, value === foreign.app ? "…" : ""), text)
            .replace(/lacks the role \S+ for bank/, "")
          if (/bank|-(by|of)-…/.test(rest) || rest.includes(foreign.commit)) leaks.add(route)
          if (app === foreign.app) expect(text, route).toContain("lacks the role")
        }
    }
    expect([...leaks]).toEqual([])

    const exposed = [`/v1/logs?job=${foreign.job}`, `/e/${hash}`, "/a/papi/servers", "/v1/events"]
    for (const url of exposed) expect(await read(url, cluster.plane.token, last), url).toContain("bank")
    expect(await read(`/v1/logs?instance=${own.instance}`, reader, last)).toContain("logged-by-papi")
  },
  3 * slowMinute,
)

it(
  "prints the log of a crashed instance for a reader of its application, whose name begins with another's",
  async () => {
    const app = "bank-api"
    const { instance } = await deploy(
      app,
      cluster.repositoryOf("third", "examples/papi", pipeline(app, (await freePorts(1))[0])),
    )
    const token = {
      name: "api",
      apps: { [app]: "look" as const },
      hash: hashOfToken(reader),
      until: Date.now() + 10 * slowMinute,
    }
    await writeAccess(join(cluster.dir, "server", "access.json"), {
      people: [],
      tokens: [token],
      private: true,
    })
    const logs = (name: string) =>
      immunity(["logs", name], { IMMUNITY_SERVER: cluster.url, IMMUNITY_TOKEN: reader })
    expect(await logs(instance)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`logged-by-${app}`),
    })
    expect((await logs("bank-production-r1-1")).code).toBe(4)

    for (const { pid } of processesOf(`${join(cluster.dir, "server", "agent", "run", instance)}/`))
      process.kill(pid, "SIGKILL")
    await cluster.until(
      "the replacement",
      async () =>
        (await cluster.call<InstanceView[]>("GET", `/v1/apps/${app}/servers`)).some(
          ({ id }) => id === instance,
        )
          ? undefined
          : true,
      slowMinute,
    )
    expect((await logs(app)).stdout).toMatch(new RegExp(`^${instance} +\\| logged-by-${app}`, "m"))
  },
  3 * slowMinute,
)
