import { spawnSync } from "node:child_process"
import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { stripVTControlCharacters } from "node:util"
import * as fc from "fast-check"
import { chromium } from "playwright-core"
import { describe, expect, it, vi } from "vitest"
import { parse } from "yaml"
import type { RouteView } from "../../src/api/contract/views.ts"
import { appView } from "../../src/api/views/app-view.ts"
import { entryOf, rolloutView } from "../../src/api/views/rollout-view.ts"
import { unitsFor } from "../../src/cli/local/service/units.ts"
import { printApp, printRollout, printTimeline } from "../../src/cli/print.ts"
import { createProgram } from "../../src/cli/program.ts"
import { logText } from "../../src/cli/remote/log-text.ts"
import { nginxConfiguration } from "../../src/cli/remote/nginx.ts"
import { readPolicy } from "../../src/config/read-policy.ts"
import { metricLine } from "../../src/core/learning/metric-line.ts"
import type { MetricPolicy } from "../../src/core/model/policy.ts"
import type { StoredEvent } from "../../src/ports/journal.ts"
import { readExposition } from "../../src/providers/metrics/exposition.ts"
import { discordMessage } from "../../src/providers/notify/discord.ts"
import { slackMessage } from "../../src/providers/notify/slack.ts"
import { filesOf } from "../../src/providers/router/haproxy/configuration.ts"
import {
  emptyRoutingState,
  routeProblem,
  withTable,
} from "../../src/providers/router/haproxy/routing-state.ts"
import { defaultLimits } from "../../src/providers/router/haproxy/settings.ts"
import { refusalOf } from "../../src/providers/router/routing-tables.ts"
import { asPrometheus } from "../../src/router/control/metrics.ts"
import { atProd3 } from "../../src/testing/core-scenarios.ts"
import { verdict } from "../../src/testing/core-world.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import { pool, routeTo } from "../../src/testing/router-world.ts"
import { pipelineFile } from "../../src/tools/init/pipeline-file.ts"
import { inSvg } from "../../src/tools/simulate/svg.ts"
import { pages } from "../../web/pages.tsx"
import { pageProps } from "../support/page-props.ts"

/** Each would be more than text to at least one reader of the product's output. */
const dangerous = [
  ...["<script>alert(1)</script>", "</title>", "<img src=x onerror=alert(1)>", "<!--", "]]>", '" onclick="x'],
  ...[
    "javascript:alert(1)",
    "&lt;",
    "&amp",
    "'",
    '"',
    "`",
    "\\",
    "{",
    "}",
    "$".concat("{instance}"),
    "$(id)",
  ],
  ...[
    "%n",
    "%%",
    "%[src]",
    "#",
    " #",
    ": ",
    "- ",
    "*a",
    "&a",
    "!tag",
    "? ",
    "|",
    "--",
    "-o",
    ";",
    "\r\n",
    "\n",
    "\t",
  ],
  ...[
    "\0",
    "\u0007",
    "\u001b]52;c;eA==\u0007",
    "\u001b[2J",
    "\u001b[31m",
    "\u009b2J",
    "\r",
    "\u202e",
    "\u2028",
  ],
  ...["@channel", "@here", "<!channel>", "<@U1>", "<users/all>", "[here](https://evil.example)", "![](//x)"],
  ...["=1+1", "+1", "null", "true", "é", "李", "\ud800", "\ufffe"],
]
const users = fc
  .array(fc.oneof({ weight: 3, arbitrary: fc.constantFrom(...dangerous) }, fc.string({ unit: "binary" })), {
    minLength: 1,
    maxLength: 5,
  })
  .map((parts) => parts.join(""))
const holds = (check: (text: string) => void) => fc.assert(fc.property(users, check), { numRuns: 300 })
/** For readers that are programs of their own, which read many texts at once. */
const texts = await fc.sample(users, { seed: 1, numRuns: 60 })

const folder = sharedFolder()
const file = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}
const inAscii = (value: unknown): string =>
  JSON.stringify(value).replaceAll(
    /[\u007f-\u009f\ufeff\ufffe\uffff]/g,
    (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`,
  )
const missing = (program: string): boolean => {
  if (existsSync(program)) return false
  process.stderr.write(`SKIPPED: ${program} is not installed and reads no texts\n`)
  return true
}

const { world, rollout } = atProd3()
world.dispatch({ type: "lock", region: undefined, reason: "a reason" }, "Mira")
world.evaluate([{ ...verdict("unsure", true), because: "a finding" }])
const marks = ["change b2", "Ana", "ana@example.com", "Mira", "a reason", "a finding", "server.js"]

/** The views of an application in which this text stands wherever users or repositories bring one. */
function viewsWith(text: string) {
  const filled = <T>(value: T): T =>
    JSON.parse(JSON.stringify(value), (_, leaf) => (marks.includes(leaf) ? text : leaf))
  const state = filled(world.state)
  const events = world.events.map(
    (event, i): StoredEvent => ({ ...filled(event), stream: "papi", version: i, sequence: i, hash: "" }),
  )
  const now = state.rollouts[rollout().number]
  if (!now) throw new Error("the rollout is missing")
  const app = appView(state, 1, [{ kind: "turn-failed", message: text }], world.now)
  return { app, rollout: rolloutView(state, now, events, [], [], world.now), timeline: events.map(entryOf) }
}

/** All pages with such texts, by name. */
function pagesWith(text: string): Readonly<Record<string, string>> {
  const { app, rollout, timeline } = viewsWith(text)
  const chart = {
    title: text,
    unit: "%",
    times: [1],
    lines: [{ label: text, values: [1] }],
    markers: [{ at: 1, label: text }],
  }
  const row = {
    name: text,
    detail: text,
    sampleUnit: "requests",
    tone: "bad",
    status: text,
    because: text,
    unit: "%",
    charts: [chart],
  } as const
  const source = { id: text, kind: "test", label: text, commit: text } as const
  const props = {
    ...pageProps(world.state, world.now),
    app,
    rollout,
    timeline,
    apps: [app],
    killed: [text],
    returnTo: text,
    q: text,
    next: text,
    errors: [{ message: text, path: text, at: text, count: 1, isNew: true }],
    log: { instance: text, lines: [text] },
    signals: { rows: [row], omittedEndpoints: 0 },
    changes: {
      commits: [{ commit: "a", subject: text, author: text }],
      files: { paths: [text], omitted: 0 },
      keys: [text],
    },
    configuration: { version: 1, regions: [], values: [{ key: text, value: text }] },
    logs: { sources: [source], selected: source, q: text, lines: [text], matches: 1 },
    status: 404,
    detail: text,
    more: "/docs/problems#not-found",
    hash: "a",
    evidence: { [text]: text },
    to: "/",
    hasUsers: true,
    acceptsToken: true,
    problem: text,
    provider: text,
  }
  const names = [
    "apps",
    "app",
    "rollout",
    "configuration",
    "timeline",
    "problem",
    "evidence",
    "login",
  ] as const
  return {
    ...Object.fromEntries(names.map((name) => [name, pages.render(name, props)])),
    logs: pages.render("logs", { ...props, app: "papi" }),
    incident: pages.render("rollout", {
      ...props,
      rollout: { ...rollout, summary: { ...rollout.summary, tone: "bad" } },
    }),
  }
}

/** The text that a terminal would get. */
function printed(print: () => void): string {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
  print()
  const output = write.mock.calls.map(([text]) => text).join("")
  write.mockRestore()
  return output
}
const forTerminals = /^[^\p{Cc}\u202a-\u202e\u2066-\u2069]*$/u

describe("user-supplied text stays text", () => {
  it.skipIf(missing("/usr/bin/chromium"))(
    "on pages and in images, whose elements it cannot change",
    async () => {
      const all = ["harmless", ...texts].map((text) => ({
        text,
        pages: pagesWith(`x${text}</textarea>`),
        image: inSvg(`x${text}`, []),
      }))
      const browser = await chromium.launch({
        executablePath: "/usr/bin/chromium",
        args: [
          "--disable-gpu",
          "--disable-background-networking",
          "--disable-component-update",
          "--disable-sync",
        ],
      })
      const page = await browser.newPage()
      const read = await page.evaluate(
        (all) =>
          all.map(({ pages, image }) => {
            const shapeOf = (text: string, type: DOMParserSupportedType) =>
              [...new DOMParser().parseFromString(text, type).querySelectorAll("*")].map((element) =>
                [
                  element.localName,
                  ...[...element.attributes].map(({ name, value }) =>
                    ["href", "src", "action"].includes(name) ? `${name}=${value.slice(0, 1)}` : name,
                  ),
                ].join(" "),
              )
            return {
              image: shapeOf(image, "image/svg+xml").filter((name) => name !== "text x y font-weight fill"),
              pages: Object.entries(pages).map(([name, html]) => [name, shapeOf(html, "text/html")]),
            }
          }),
        all,
      )
      await browser.close()
      const [harmless, ...others] = read
      expect(harmless?.pages.flat(2).length).toBeGreaterThan(300)
      for (const [i, shape] of others.entries())
        expect({ text: texts[i], ...shape }).toEqual({ text: texts[i], ...harmless })
    },
  )

  it("in a terminal, which it can neither steer nor hide lines from", async () => {
    await holds((text) => {
      const { app, rollout, timeline } = viewsWith(text)
      const output = printed(() => {
        printApp(app)
        printRollout(rollout)
        printTimeline(timeline)
      })
      expect(output.replaceAll(/[\n\t]/g, "")).toMatch(forTerminals)
      const log = stripVTControlCharacters(logText(text)).replaceAll(/[\n\t]/g, "")
      expect(log).toMatch(forTerminals)
    })
    expect(logText("\u001b[31mred\u001b[0m\r\n50 %\r100 %")).toBe(
      "\u001b[31mred\u001b[0m\n50 %\n100 %\u001b[0m",
    )
  })

  it("in a terminal, where it cannot imitate a line of its own", () => {
    const forged = "12:00:00  Approved  (Mira: fine)"
    for (const lineBreak of ["\n", "\r\n", "\u2028"]) {
      const { app, rollout, timeline } = viewsWith(`later${lineBreak}${forged}`)
      const output = printed(() => {
        printApp(app)
        printRollout(rollout)
        printTimeline(timeline)
      })
      expect(output).toContain(forged)
      expect(output).not.toMatch(/^\s*12:00:00/m)
    }
  })

  it("in messages of chats, which find no mention, link or markup in it", async () => {
    await holds((text) => {
      const notice = { to: "", id: "1", at: 0, app: "papi", type: "locked", text, data: {} }
      const message = slackMessage(notice, "/a/papi") as { text: string }
      const output = message.text.replace(/\n\/a\/papi$/, "")
      expect(output).not.toMatch(
        /[<>]|(?<![\w.+-])@\w|\]\(|[\ud800-\udfff](?![\udc00-\udfff])(?<![\ud800-\udbff][\udc00-\udfff])/,
      )
      expect(
        output
          .replaceAll("\u2060", "")
          .replaceAll("&lt;", "<")
          .replaceAll("&gt;", ">")
          .replaceAll("&amp;", "&"),
      ).toBe(text.replaceAll("\u2060", "").toWellFormed())
    })
  })

  it("in Discord messages, where special characters are escaped", async () => {
    await holds((text) => {
      const notice = { to: "", id: "1", at: 0, app: "papi", type: "locked", text, data: {} }
      const { content } = discordMessage(notice, "/a/papi") as { content: string }
      const output = content.replace(/\n<\/a\/papi>$/, "")
      expect(output.replaceAll(/\\[^0-9A-Za-z\s]/g, "")).not.toMatch(/[\\`*_~|<>[\]()#:@]/)
      expect(output.replaceAll(/\\([^0-9A-Za-z\s])/g, "$1")).toBe(text.toWellFormed())
    })
  })

  it("in generated YAML", async () => {
    await holds((text) => {
      const described = {
        app: text,
        start: text,
        env: { KEY: text },
        build: [{ run: text }],
        health: text,
        test: text,
      }
      const { app, start, run, build, test } = parse(pipelineFile({ ...described, ports: [1, 2] }))
      expect({ app, start, run, build: build?.command, test }).toEqual({
        app: text,
        start: text,
        build: text || undefined, // An empty step is no command.
        test: text,
        run: { health: expect.objectContaining({ path: text }), env: { KEY: text } },
      })
      const source = { type: "prometheus", url: "", query: `up{pod="\${instance}"}` } as const
      const series = `queue{topic=${JSON.stringify(text)}}`
      const line = parse(metricLine({ series, worse: "up" }, { source } as MetricPolicy))
      expect(line).toEqual({
        queue: {
          source: "SOURCE",
          query: `queue{pod="\${instance}",topic=${JSON.stringify(text)}}`,
          worse: "up",
        },
      })
    })
    const kayenta = file(
      "a\nversion: 7 #.json",
      JSON.stringify({
        metrics: [{ name: "cpu", query: { type: "prometheus", metricName: "cpu" }, groups: ["system"] }],
      }),
    )
    const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
    vi.spyOn(process.stderr, "write").mockReturnValue(true)
    await (await createProgram(["import"])).parseAsync(["node", "immunity", "import", "kayenta", kayenta])
    const [yaml] = write.mock.calls.map(([text]) => String(text))
    vi.restoreAllMocks()
    expect(parse(yaml ?? "")).not.toHaveProperty("version")
  })

  it("in units for systemd", async () => {
    await holds((text) => {
      const dir = join("/data", text)
      const units = unitsFor({
        program: "/bin/immunity",
        dir,
        port: "7300",
        listen: [],
        serveFlags: [],
        agentFlags: [],
        user: false,
        joined: false,
      })
      const unit = units.get("immunity.service") ?? ""
      const [start = ""] = unit.split("\n").filter((line) => line.startsWith("ExecStart="))
      const written = start.slice(
        "ExecStart=/bin/immunity serve --dir ".length,
        -" --port 7300 --no-supervise".length,
      )
      const word: string = written.startsWith('"') ? JSON.parse(written) : written
      expect(word.replaceAll("%%", "%").replaceAll("$$", "$")).toBe(dir)
      expect(unit.split("\n").filter((line) => !/^(\[\w+\]|\w+=.*|)$/s.test(line))).toEqual([])
    })
  })

  it.skipIf(missing("/usr/bin/promtool"))("in metrics for Prometheus, and in queries for it", () => {
    const check = (...args: readonly string[]) =>
      spawnSync("/usr/bin/promtool", ["check", ...args], { encoding: "utf8", timeout: 30_000 })
    const counts = {
      requests: 1,
      errors: {},
      status: {},
      aborted: 0,
      replayed: 0,
      inFlight: 0,
      histogram: [],
    }
    const all = texts.filter((text) => text.isWellFormed())
    const pools = { r1: Object.fromEntries(all.map((text) => [text, counts])) }
    const metrics = asPrometheus({
      boot: "",
      at: 0,
      routes: { papi: { pools, own: {}, fellBack: {} } },
    } as never)
    const read = spawnSync("/usr/bin/promtool", ["check", "metrics"], { input: metrics, encoding: "utf8" })
    expect(read.stderr).not.toContain("error while linting")
    const { samples } = readExposition(metrics, (name) => name === "immunity_router_requests_total", false)
    expect(new Set(samples.map(({ labels }) => labels.instance))).toEqual(new Set(all))

    const source = { type: "prometheus", url: "", query: `up{pod="\${instance}"}` } as const
    const rules = all.map((text, i) => {
      const series = `queue{topic=${JSON.stringify(text)}}`
      const { queue } = parse(metricLine({ series, worse: "up" }, { source } as MetricPolicy))
      return { record: `r${i}`, expr: queue.query }
    })
    const { status, stdout, stderr } = check(
      "rules",
      file("rules.json", inAscii({ groups: [{ name: "a", rules }] })),
    )
    expect([status, stderr]).toEqual([0, ""])
    expect(stdout).toContain(`${rules.length} rules found`)
  })

  it("in configurations of HAProxy and nginx, whose words it cannot add", () => {
    const names = Array.from({ length: 94 }, (_, i) => `a${String.fromCharCode(33 + i)}b`)
    const taken = (router: string) =>
      names.filter((name) => {
        const region = { name: "prod", listen: 8101, sticky: { cookie: name } }
        const yaml = JSON.stringify({ version: 1, app: "papi", start: "node .", router, regions: [region] })
        return "policy" in readPolicy(yaml, { file: "immunity.yaml" })
      })
    const [forOwn, forHaproxy] = [taken("embedded"), taken("haproxy")]
    expect([forOwn.length, forHaproxy.length]).toEqual([77, 73])
    const routes = (all: readonly string[]) =>
      all.map((name, i) =>
        routeTo([pool("r1", 100, { a: { address: "127.0.0.1:1" } })], {
          route: `papi/r${i}`,
          listen: `127.0.0.1:${30_000 + i}`,
          sticky: { by: "cookie", name },
        }),
      )
    const fence = { app: "papi", epoch: 1, generation: 1 }
    const known = routes(forHaproxy)
    expect(refusalOf(emptyRoutingState, fence, known, routeProblem)).toBeUndefined()
    const routing = withTable(
      emptyRoutingState,
      fence,
      known,
      new Map(known.map((one) => [one.route, one.listen])),
    )
    const setup = { dir: folder, secure: false, lua: false, limits: defaultLimits }
    for (const [path, text] of Object.entries(filesOf(routing, setup, [], 0))) writeFileSync(path, text)
    if (!missing("/usr/sbin/haproxy")) {
      const read = spawnSync("/usr/sbin/haproxy", ["-c", "-f", join(folder, "haproxy.cfg")], {
        encoding: "utf8",
      })
      expect([read.status, read.stderr.match(/ALERT.*/g)]).toEqual([0, null])
    }
    if (!missing("/usr/sbin/nginx")) {
      const views = routes(forOwn).map(
        (one) => ({ ...one, region: "prod", router: "embedded" }) as unknown as RouteView,
      )
      const text = `pid ${folder}/pid; error_log ${folder}/error.log; events {} http { access_log off; map_hash_bucket_size 256; ${nginxConfiguration("papi", views)} }`
      const read = spawnSync("/usr/sbin/nginx", ["-t", "-q", "-p", folder, "-c", file("nginx.conf", text)], {
        encoding: "utf8",
      })
      expect([read.status, read.stderr.match(/emerg.*/g)]).toEqual([0, null])
    }
  })
})
