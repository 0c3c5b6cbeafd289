import type { Entry, Menu } from "./menu.ts"

const projects = (names: readonly string[], about: string, ...needs: readonly string[]): Entry => ({
  about,
  needs,
  run: ["scripts/test.ts", ...names.map((name) => `--project=${name}`)],
})

/** A folder of `test` with files named `*.suite.test.ts`. */
const folder = (name: string, about: string, ...needs: readonly string[]): Menu => ({
  [name]: projects([name], about, ...needs),
})

/** Everything that checks the product and is not a part of `npm test`. */
export const suites: Menu = {
  extended: projects(["slow", "browser", "system"], "The slow, browser and system tests", "tests"),
  ...folder(
    "install",
    "The demo and compare, installed from a tarball and from git without root",
    "browsers",
  ),
  ...folder("upgrade", "Two servers go from each released commit to this one and back, under traffic"),
  ...folder("guide", "Every command and output of the tutorial", "browsers"),
  ...folder("first-server", "Your first server and first week, on an empty Debian", "tests", "debian"),
  ...folder("apps", "Ordinary applications, from init to a rollback", "apps"),
  ...folder(
    "migrations",
    "Migrations in Django, Rails, Knex and TypeORM, on both databases",
    "tests",
    "migrations",
  ),
  ...folder("restores", "Snapshots and restores on the oldest and the newest PostgreSQL", "restores"),
  ...folder("frontends", "Vite, Next.js and cached sites in Chromium, through their releases", "browsers"),
  ...folder("cold-start", "Tomcat, and a service that needs 200 requests to warm up", "jvm"),
  ...folder("grpc", "A good and a bad release of a gRPC service"),
  ...folder("demo", "The demo's other scenarios, and HAProxy", "browsers", "routers", "containers"),
  ...folder("dashboard", "On-call tasks in Chromium, and the size of the JavaScript", "browsers"),
  ...folder("analyze", "The analysis guide, with Traefik, Prometheus and OpenTelemetry's SDKs", "analyze"),
  ...folder("service", "Restarts of control plane, agent and router under load"),
  ...folder("keep-alive", "A million POST requests to servers with short keep-alive timeouts", "apps"),
  ...folder("small-server", "Five releases with PostgreSQL under a memory limit of 1 GB", "apps"),
  ...folder(
    "compose",
    "A front end and its API on Docker: open tabs, and the rollback of each fault",
    "tests",
  ),
  ...folder("hosts", "Rollouts under load while one of three machines is cut off"),
  kubernetes: projects(["kubernetes", "cluster"], "The provider and the chart on real nodes", "kubernetes"),
  ...folder("aws", "Rollouts and faults on an emulator of AWS that enforces the IAM policy", "aws"),
  ...folder("image", "The images, in one container and with Compose", "image"),
  ...folder("release", "The checksums and versions of the files that npm run release writes", "release"),
  ...folder("replay", "Every incident case has its recorded outcome"),
  simulator: { about: "The engine on a virtual clock, with random faults", run: ["sim/main.ts"] },
  enumerate: { about: "The same, with a fault at every step of a few rollouts", run: ["sim/enumerate.ts"] },
  mutants: { about: "Bugs are planted in the engine, for the simulator to find", run: ["sim/mutants.ts"] },
  faults: {
    about: "Real faults: killed processes, full disks, network cuts",
    needs: ["faults"],
    run: ["test/faults/campaign/main.ts"],
  },
  conformance: {
    about: "The router's HTTP checklist, beside HAProxy and nginx",
    needs: ["routers"],
    run: ["conformance/router.ts"],
  },
  fuzz: { about: "The router's parser, compared with llhttp", run: ["conformance/fuzz.ts"] },
}

/** The entries of `npm run suite` that choose among the tests of all suites. */
export const runs: Menu = {
  ci: { about: "What CI runs for a commit: a fixed part, and a share of the rest", run: ["scripts/ci.ts"] },
  all: { about: "Every test; continues after an interruption", run: ["scripts/complete-run.ts"] },
}
