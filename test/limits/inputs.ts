import { execFileSync } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Readable, Writable } from "node:stream"
import { stringify } from "yaml"
import { rolloutView } from "../../src/api/views/rollout-view.ts"
import { readPolicy } from "../../src/config/read-policy.ts"
import { errorsIn } from "../../src/core/learning/log-errors.ts"
import { maxima } from "../../src/core/model/maxima.ts"
import type { MetricPolicy } from "../../src/core/model/policy.ts"
import type { Interval } from "../../src/ports/evidence.ts"
import { readExposition } from "../../src/providers/metrics/exposition.ts"
import { gitSource } from "../../src/providers/source/git.ts"
import { atProd3 } from "../../src/testing/core-scenarios.ts"
import { CoreWorld, papiPolicy } from "../../src/testing/core-world.ts"
import { importKayenta } from "../../src/tools/import/kayenta/import.ts"
import { runStream } from "../../src/tools/judge-stream/run-stream.ts"
import { readCsv } from "../../src/tools/simulate/read-csv.ts"
import { apiAlone, token } from "../support/api-alone.ts"

/** A kind of input whose size users and programs choose. */
export type Input = {
  readonly name: string
  readonly unit: string
  /** A size that is common today. */
  readonly usual: number
  /** The largest size that is accepted; absent where a limit above decides, or where longer ones are cut. */
  readonly max?: number
  /** Brings an input of this size to the code that reads it; returns the sentence of a refusal. */
  readonly bring: (size: number) => Promise<string | undefined>
}

const pushed = (name: string, kind: MetricPolicy["kind"]): MetricPolicy => ({
  name,
  kind,
  source: { type: "push" },
  worse: "up",
  critical: false,
  tolerateRatio: 0.2,
  tolerateDelta: 0,
})
const responses: MetricPolicy = {
  ...pushed("answers", "answers"),
  source: { type: "answers", ask: [], accept: [] },
}
const metrics = [pushed("sales", "events"), pushed("latency", "latency-quantile"), responses]
const { world, rollout } = atProd3(papiPolicy({ metrics }))
const shared = apiAlone(world)
const [instance] = world.state.regions.flatMap(({ instances }) => Object.values(instances))

/** The sentence with which the API refuses a request; `text`: its body as it is sent. */
async function refusalOf(path: string, body: object, text = JSON.stringify(body)) {
  const { api, changed } = await shared
  changed.length = 0
  const refused = await responseOf(api, path, text)
  const isHalfDone = changed.some((name) => ["measure", "pin-policy"].includes(name))
  if (refused !== undefined && isHalfDone) throw new Error(`${path} was refused and changed something`)
  return refused
}

type Api = Awaited<ReturnType<typeof apiAlone>>["api"]

async function responseOf(api: Api, path: string, payload: string): Promise<string | undefined> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
  const response = await api.inject({
    method: path.endsWith("/policy") ? "PUT" : "POST",
    url: path,
    headers,
    payload,
  })
  return response.statusCode < 400 ? undefined : response.json<{ detail: string }>().detail
}

const base = { version: 1, app: "papi", start: "node server.js" }
const region = { name: "prod", listen: 8101 }

/** Reads a text as immunity.yaml; returns its first mistake. */
function mistakeIn(text: string): string | undefined {
  const read = readPolicy(text, { file: "immunity.yaml" })
  return "problems" in read ? read.problems[0]?.message : undefined
}

const list = <T>(size: number, make: (i: number) => T): readonly T[] =>
  Array.from({ length: size }, (_, i) => make(i))
/** Lines of about `size` characters in all. */
const lines = (size: number, line: (i: number) => string): string => {
  const count = Math.ceil(size / line(1_000).length)
  return list(count, line).join("").slice(0, size)
}

const commands: readonly Input[] = [
  {
    name: "the body of a request",
    unit: "bytes",
    usual: 1_000,
    max: maxima.requestBytes,
    bring: (size) => refusalOf("/v1/apps/papi/pause", {}, '{"reason":"a test"}'.padEnd(size)),
  },
  {
    name: "a reason",
    unit: "characters",
    usual: 60,
    max: maxima.reason,
    bring: (size) => refusalOf("/v1/apps/papi/pause", { reason: "a".repeat(size) }),
  },
  {
    name: "the name of an application",
    unit: "characters",
    usual: 10,
    max: 40,
    bring: (size) => refusalOf("/v1/apps", { url: "https://git.example.com/papi", app: "a".repeat(size) }),
  },
  {
    name: "applications of a control plane",
    unit: "",
    usual: 100,
    max: maxima.applications,
    async bring(size) {
      const { api } = await apiAlone(world, { apps: list(size - 1, (i) => `app-${i}`) })
      return responseOf(api, "/v1/apps", '{"url":"https://git.example.com/papi"}')
    },
  },
  {
    name: "locks of an application",
    unit: "",
    usual: 5,
    max: maxima.locks,
    async bring(size) {
      const locked = new CoreWorld()
      for (let i = 1; i < size; i++) locked.dispatch({ type: "lock", region: undefined, reason: "a test" })
      return locked.dispatch({ type: "lock", region: undefined, reason: "a test" }).refused?.message
    },
  },
  {
    name: "keys of a configuration in one request",
    unit: "",
    usual: 5,
    max: maxima.changes,
    bring: (size) =>
      refusalOf("/v1/apps/papi/configuration", {
        reason: "a test",
        changes: list(size, (i) => ({ key: `KEY_${i}`, value: "1" })),
      }),
  },
  {
    name: "a value of a configuration",
    unit: "characters",
    usual: 100,
    max: maxima.variable,
    bring: (size) =>
      refusalOf("/v1/apps/papi/configuration", {
        reason: "a test",
        changes: [{ key: "KEY", value: "1".repeat(size) }],
      }),
  },
  {
    name: "keys of a configuration",
    unit: "",
    usual: 20,
    max: maxima.keys,
    async bring(size) {
      const changes = list(size, (i) => ({ key: `KEY_${i}`, region: undefined, value: { plain: "1" } }))
      return new CoreWorld().dispatch({ type: "configure", changes, reason: "a test" }).refused?.message
    },
  },
  {
    name: "all values of a configuration",
    unit: "characters",
    usual: 10_000,
    max: maxima.configuration,
    async bring(size) {
      const each = 20_000
      const changes = list(Math.ceil(size / each), (i) => ({
        key: `KEY_${i}`,
        region: undefined,
        value: { plain: "1".repeat(Math.min(each, size - i * each)) },
      }))
      return new CoreWorld().dispatch({ type: "configure", changes, reason: "a test" }).refused?.message
    },
  },
  {
    name: "accepted paths in one command",
    unit: "",
    usual: 3,
    max: maxima.responsePaths,
    bring: (size) =>
      refusalOf(`/v1/apps/papi/rollouts/${rollout().number}/accept-answers`, {
        reason: "a test",
        paths: list(size, (i) => `body.price${i}`),
      }),
  },
  {
    name: "measurements in one request",
    unit: "",
    usual: 10,
    max: maxima.measurements,
    bring: (size) =>
      refusalOf("/v1/apps/papi/measurements", {
        measurements: list(size, () => ({
          instance: instance?.id,
          release: instance?.release,
          metric: "sales",
          value: 1,
        })),
      }),
  },
  {
    name: "latencies in one measurement",
    unit: "",
    usual: 100,
    max: maxima.latencies,
    bring: (size) =>
      refusalOf("/v1/apps/papi/measurements", {
        measurements: [
          {
            instance: instance?.id,
            release: instance?.release,
            metric: "latency",
            latencies: list(size, (i) => i % 500),
          },
        ],
      }),
  },
  {
    name: "the body of a Git host's webhook",
    unit: "bytes",
    usual: 10_000,
    max: maxima.webhookBytes,
    bring: (size) => refusalOf("/webhooks/papi", {}, " ".repeat(size)),
  },
]

const files: readonly Input[] = [
  {
    name: "immunity.yaml",
    unit: "bytes",
    usual: 2_000,
    max: maxima.fileBytes,
    async bring(size) {
      const head = `${stringify({ ...base, regions: [region] })}metrics:\n  list:\n`
      const metric = (i: number) => `    m${i}: { source: push, kind: gauge }\n`
      const available = Math.max(0, Math.floor((size - head.length) / metric(10_000).length))
      return mistakeIn(`${head}${list(Math.max(1, available), metric).join("")}#`.padEnd(size, "."))
    },
  },
  {
    name: "regions of an application",
    unit: "",
    usual: 2,
    max: maxima.regions,
    bring: async (size) =>
      mistakeIn(
        JSON.stringify({ ...base, regions: list(size, (i) => ({ name: `r${i}`, listen: 8101 + i })) }),
      ),
  },
  {
    name: "instances of a region",
    unit: "",
    usual: 3,
    max: maxima.instances,
    bring: async (size) => mistakeIn(JSON.stringify({ ...base, regions: [{ ...region, size }] })),
  },
  {
    name: "a pinned policy",
    unit: "bytes",
    usual: 500,
    max: maxima.fileBytes,
    bring: (size) => refusalOf("/v1/apps/papi/policy", { yaml: "#".repeat(size) }),
  },
  {
    name: "a variable in immunity.yaml",
    unit: "characters",
    usual: 50,
    max: maxima.variable,
    bring: async (size) =>
      mistakeIn(JSON.stringify({ ...base, run: { env: { KEY: "1".repeat(size) } }, regions: [region] })),
  },
  {
    name: "run.pod",
    unit: "bytes",
    usual: 1_000,
    max: maxima.podBytes,
    bring: async (size) => {
      const empty = JSON.stringify({ hostname: "" }).length
      const pod = { hostname: "a".repeat(Math.max(0, size - empty)) }
      return mistakeIn(JSON.stringify({ ...base, run: { pod }, regions: [region] }))
    },
  },
  {
    name: "rows of a table for simulate",
    unit: "",
    usual: 1_000,
    max: maxima.tableRows,
    async bring(size) {
      try {
        readCsv(`time,requests,errors\n${list(size, (i) => `${i},100,1`).join("\n")}`, "canary.csv")
        return undefined
      } catch (error) {
        return (error as Error).message
      }
    },
  },
  {
    name: "metrics of a Kayenta config",
    unit: "",
    usual: 5,
    max: 200,
    async bring(size) {
      const query = { type: "prometheus", metricName: "cpu" }
      try {
        importKayenta(
          JSON.stringify({ metrics: list(size, (i) => ({ name: `cpu ${i}`, query, groups: ["system"] })) }),
          undefined,
        )
        return undefined
      } catch (error) {
        return (error as Error).message
      }
    },
  },
]

/** Inputs without a limit of their own, or of which the product reads a part. */
const others: readonly Input[] = [
  {
    name: "the overview of applications",
    unit: "applications",
    usual: 100,
    async bring(size) {
      const { api } = await apiAlone(world, { apps: list(size, (i) => `app-${i}`) })
      await api.inject("/v1/apps?limit=50")
      return undefined
    },
  },
  {
    name: "a rollout over a region's instances",
    unit: "instances",
    usual: 3,
    async bring(size) {
      const policy = papiPolicy()
      const large = new CoreWorld()
      large.push("a1", { ...policy, regions: policy.regions.slice(0, 1).map((one) => ({ ...one, size })) })
      large.allTheWay()
      if (large.state.regions[0]?.stable === undefined) throw new Error("the rollout did not succeed")
      return undefined
    },
  },
  {
    name: "a metrics page",
    unit: "bytes",
    usual: 20_000,
    async bring(size) {
      const page = lines(size, (i) => `requests_total{path="/items/${i}",code="200"} ${i}\n`)
      readExposition(page, (name) => name === "requests_total", false)
      return undefined
    },
  },
  {
    name: "the log of an instance",
    unit: "bytes",
    usual: 30_000,
    async bring(size) {
      const log = lines(
        size,
        (i) => `2026-12-01T10:00:00Z Error: the item ${i} is missing at GET /items/${i}\n`,
      )
      errorsIn(log, log)
      return undefined
    },
  },
  {
    name: "one line of a log",
    unit: "bytes",
    usual: 30_000,
    async bring(size) {
      errorsIn(`Error: ${lines(size, (i) => `"message":"${i} GET /a 0 errors `)}`, "")
      return undefined
    },
  },
  {
    name: "evidence of a rollout",
    unit: "intervals",
    usual: 100,
    async bring(size) {
      const counts = { kind: "proportion", total: 100, bad: 1 } as const
      const intervals = list(
        size,
        (i): Interval => ({
          stage: "shifting",
          step: 1,
          from: i * 1_000,
          to: (i + 1) * 1_000,
          judged: true,
          measurements: [{ metric: "sales", from: 0, to: 1, canary: counts, control: counts }] as never,
        }),
      )
      rolloutView(world.state, rollout(), [], intervals, [], world.now)
      return undefined
    },
  },
  {
    name: "a stream for judge",
    unit: "ticks",
    usual: 60,
    async bring(size) {
      const margin = { rel: 0.2, abs: 0 }
      const metric = {
        name: "errors",
        kind: "proportion",
        direction: "increase-is-bad",
        critical: true,
        margin,
      }
      const header = { type: "header", case: "a", weight: 0.5, interval_s: 1, duration_s: size, warmup_s: 0 }
      const stream = [
        { ...header, metrics: [metric] },
        ...list(size, (t) => [
          { type: "obs", t, metric: "errors", role: "canary", errors: 1, total: 100 },
          { type: "obs", t, metric: "errors", role: "control", errors: 1, total: 100 },
          { type: "tick", t },
        ]).flat(),
      ]
      await runStream(
        Readable.from(stream.map((line) => `${JSON.stringify(line)}\n`)),
        new Writable({ write: (_chunk, _encoding, done) => done() }),
      )
      return undefined
    },
  },
  {
    name: "the message of a commit",
    unit: "bytes",
    usual: 100,
    bring: (size) => commit("a".repeat(size), 1),
  },
  { name: "files of a commit", unit: "", usual: 20, bring: (size) => commit("a", size) },
]

/** Commits to a repository of its own, and reads that commit as the control plane does. */
async function commit(message: string, count: number): Promise<undefined> {
  const dir = mkdtempSync(join(tmpdir(), "immunity-limits-"))
  const url = join(dir, "papi")
  mkdirSync(url)
  const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: "1", GIT_CONFIG_GLOBAL: "/dev/null" }
  const git = (...args: readonly string[]) =>
    execFileSync("git", ["-C", url, "-c", "user.name=a", "-c", "user.email=a@b", ...args], {
      env,
      encoding: "utf8",
    })
  try {
    git("init", "--quiet", "--initial-branch=main")
    for (let i = 0; i < count; i++) writeFileSync(join(url, `${i}.txt`), "")
    writeFileSync(join(dir, "message"), message)
    git("add", "--all")
    git("commit", "--quiet", "-F", join(dir, "message"))
    const source = { url, branch: "main" }
    await gitSource({ dir: join(dir, "mirrors") }).commits(
      ...([source, undefined, git("rev-parse", "HEAD").trim(), 1, AbortSignal.timeout(60_000)] as const),
    )
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

export const inputs: readonly Input[] = [...files, ...commands, ...others]
