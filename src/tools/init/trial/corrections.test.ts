import { expect, it } from "vitest"
import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import type { Connection } from "../../../preflight/throwaway/routes.ts"
import { planFor, projectOf } from "../detect.fixture.ts"
import { catalogOf } from "../variables/catalog.ts"
import { correctionOf } from "./corrections.ts"

const node = {
  "package.json": {
    scripts: { start: "node server.js" },
    dependencies: { express: "5" },
  },
  "package-lock.json": "{}",
  "server.js": "listen(process.env.PORT)",
}

function corrected(
  files: Parameters<typeof planFor>[0],
  kind: "build-failed" | "exited",
  log: string,
  connections: readonly Connection[] = [],
) {
  const [project, guess] = [projectOf(files), planFor(files)]
  const known = {
    app: "shop",
    project,
    catalog: catalogOf(project),
  }
  const run = {
    outcome: { kind, because: "" },
    log,
    writes: [],
    connections,
    cause: diagnose(log)?.cause,
  }
  const flags = { isIsolated: true, isConfined: false, hasServed: false }
  return (
    guess &&
    correctionOf({
      mayUse: () => true,
      ...known,
      ...run,
      ...flags,
      plan: guess,
      files: { committed: project.files, built: [] },
    })?.plan
  )
}

it.each([
  [
    "npm error `npm ci` can only install packages when your lock file is in sync",
    { build: [{ install: { isLocked: false } }] },
  ],
  ["npm error ERESOLVE could not resolve", { buildEnv: { NPM_CONFIG_LEGACY_PEER_DEPS: "true" } }],
  ["code: 'ERR_OSSL_EVP_UNSUPPORTED'", { buildEnv: { NODE_OPTIONS: "--openssl-legacy-provider" } }],
  ["Error: API_KEY is not set", { variables: ["API_KEY"], buildConfig: ["API_KEY"] }],
])("corrects a build that fails with %j", (log, expected) => {
  expect(corrected(node, "build-failed", log)).toMatchObject(expected)
})

it("adds the folder of a Python module that the project contains", () => {
  const files = { "requirements.txt": "fastapi", "src/shop/main.py": "app = FastAPI()" }
  expect(corrected(files, "exited", "ModuleNotFoundError: No module named 'shop'")?.env.PYTHONPATH).toBe(
    ".packages:src",
  )
})

it("takes the name of a database from the settings if the error hides it", () => {
  const files = {
    "index.php": "mysqli_connect(getenv('DB_HOST'))",
    "wp-config.php": "define( 'DB_NAME', 'blog' );",
  }
  const called = [{ service: "mysql", isAtStandIn: true }] as const
  expect(
    corrected(files, "exited", "Error establishing a database connection", called)?.services,
  ).toMatchObject([{ databases: ["blog"] }])
})

it("has no correction for an error of the application's own", () => {
  expect(corrected(node, "exited", "Error: the shop is closed")).toBeUndefined()
})
