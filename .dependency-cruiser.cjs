// The layers of ARCHITECTURE.md. Each folder lists the folders that it may import; tests are exempt.
const { readdirSync } = require("node:fs")

const test = "\\.(test|fixture)\\.tsx?$"
const base = ["src/core/", "src/ports/", "src/lib/"]
const wire = [...base, "src/protocol/"]
const parts = ["agent", "api", "browser", "config", "engine", "providers", "router", "store"].map(
  (name) => `src/${name}/`,
)
const server = [
  ...wire,
  ...parts,
  "src/auth/",
  "src/installation/",
  "src/data/",
  "src/preflight/",
  "src/telemetry/",
]
const local = [...base, "src/agent/", "src/providers/", "src/installation/"]
const storedNames = "src/protocol/legacy/stored-names"
const terminal = "src/cli/(?!program)[^/]+$"

const layers = {
  "src/core/": [],
  "src/ports/": ["src/core/"],
  "src/lib/": base,
  "src/protocol/": base,
  "src/router/": [
    "src/core/model/(visits|grpc-status|word-lists|interventions|repeats)",
    "src/core/responses/",
    "src/lib/",
    "src/protocol/",
  ],
  "src/browser/": base,
  "src/agent/": [...wire, "src/browser/"],
  "src/config/": base,
  "src/engine/": [...base, storedNames],
  "src/store/": [...base, storedNames],
  ...Object.fromEntries(
    readdirSync(`${__dirname}/src/providers`).map((name) => [`src/providers/${name}/`, wire]),
  ),
  "src/providers/aws/": [...base, "src/providers/router/(routing-tables|state-file)"],
  "src/providers/metrics/": [...wire, "src/providers/paired-requests/"],
  // A rehearsal examines responses by the rules that the router applies to its samples.
  "src/providers/paired-requests/": [
    ...wire,
    "src/router/(samples/|http/(headers|summaries)|endpoints/response-features)",
  ],
  "src/providers/notify/": [...base, "src/providers/git-host/"],
  "src/api/": [...base, storedNames, "src/engine/"],
  "src/installation/": [...base, "src/agent/", "src/providers/", "src/store/"],
  // Copies of data are loaded and tried in the throwaway environment, which in turn runs the engines.
  "src/data/": [...local, "src/store/", "src/preflight/throwaway/"],
  "src/data/(?!backup/)": [...local, "src/preflight/throwaway/"],
  "src/data/services/": [...local, "src/data/(engines/|[^/]+$)"],
  "src/preflight/throwaway/": [...local, "src/data/(engines|services)/"],
  "src/preflight/": [...local, "src/browser/", "src/data/(?!backup/)"],
  "src/auth/": [...base, "src/api/", "src/installation/"],
  "src/telemetry/": [...base, storedNames, "src/api/", "src/engine/", "src/router/", "src/store/"],
  "src/main/": [...server, "web/"],
  [terminal]: ["src/lib/", "src/api/contract/"],
  "src/cli/remote/": [terminal, "src/lib/", "src/api/contract/"],
  "src/tools/": [...server, "src/main/", "web/comparison-report"],
  "src/cli/local/": [...server, "src/main/", "src/tools/", terminal, "src/cli/remote/"],
  "src/(main|cli/program)\\.ts": ["src/lib/", "src/cli/"],
  "web/": ["src/api/contract/"],
  "src/testing/": [...base, "src/tools/driver-check/"],
  "sim/": [...base, "src/config/", "src/engine/", "src/testing/", "src/tools/init/pipeline-file"],
  "conformance/": ["src/lib/", "src/router/", "src/protocol/", "src/providers/router/haproxy/strict"],
}

/** The folders of the core. Each may import only those before it; `decide.ts` and its neighbours follow `learning`. */
const core = [
  "model/",
  "responses/",
  "findings/",
  "exploration/",
  "migration/",
  "judge/",
  "state/",
  "conditions/",
  "evolve(/|\\.ts)",
  "decision/",
  "losses/",
  "releases/",
  "hooks/",
  "instances/",
  "rollout/",
  "watch/",
  "analysis/",
  "drills/",
  "operations/",
  "external/",
  "learning/",
  "wanted/",
  "(?!evolve)[^/]+\\.ts",
  "status/",
].map((name) => `src/core/${name}`)

const anchored = (paths) => paths.map((path) => `^${path}`)
const rule = (name, comment, from, to) => ({ name, comment, severity: "error", from, to })
const judge = { path: "^src/core/judge/" }
const rollout = { path: "^src/core/(?!judge/|model/|responses/|findings/)" }

module.exports = {
  forbidden: [
    ...Object.entries(layers).map(([folder, allowed]) =>
      rule(
        `layer:${folder}`,
        `${folder} may import only: ${allowed.join(", ")}`,
        { path: `^${folder}`, pathNot: test },
        { path: "^(src|web|sim|conformance|test|bench)/", pathNot: anchored([folder, ...allowed]) },
      ),
    ),
    ...core.map((folder, index) =>
      rule(
        `core-order:${folder}`,
        "A folder of the core may import only the folders before it in the list.",
        { path: `^${folder}`, pathNot: test },
        { path: "^src/core/", pathNot: anchored(core.slice(0, index + 1)) },
      ),
    ),
    rule(
      "folder-without-layer",
      "Add a new folder to the table of layers.",
      {},
      { path: "^src/", pathNot: anchored(Object.keys(layers)) },
    ),
    rule(
      "main-is-only-wiring",
      "Only the entry points of main can be imported. A feature belongs in another folder.",
      { pathNot: "^(src/main|bench/replay)/" },
      { path: "^src/main/(?!(serve|agent|router)\\.ts)" },
    ),
    rule(
      "core-has-no-dependencies",
      "The core imports no library, not even node:.",
      { path: "^src/core/", pathNot: test },
      { dependencyTypesNot: ["local"] },
    ),
    rule(
      "judge-is-independent",
      "Only findings and verdicts pass between the judge and a rollout.",
      judge,
      rollout,
    ),
    rule(
      "rollout-is-independent",
      "Only findings and verdicts pass between the judge and a rollout.",
      rollout,
      judge,
    ),
    rule(
      "router-starts-without-typebox",
      "Importing TypeBox would add to the start-up time and memory of every router.",
      { path: "^src/router/", pathNot: "\\.(test|fixture)\\.ts$" },
      { path: "^src/protocol/typebox-reader\\.ts", reachable: true },
    ),
    rule("no-cycles", "Type imports count too.", {}, { circular: true }),
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    tsConfig: { fileName: "tsconfig.json" },
    tsPreCompilationDeps: true,
    exclude: { path: "^(dist|node_modules)/" },
    enhancedResolveOptions: {
      extensions: [".ts", ".tsx", ".js", ".json"],
      conditionNames: ["import", "types", "node", "default"],
    },
  },
}
