import { expect, it } from "vitest"
import { parse } from "yaml"
import { readPolicy } from "../../../config/read-policy.ts"
import { planFor } from "../detect.fixture.ts"
import { pipelineFile } from "../pipeline-file.ts"
import type { Plan } from "../plan.ts"

type Files = Parameters<typeof planFor>[0]

/** The valid file for a project, with its placeholders as `{name}`. */
function fileFor(files: Files, more: Partial<Plan> = {}) {
  const text = pipelineFile({
    ...(planFor(files) as Plan),
    ...more,
    app: "shop",
    test: undefined,
    ports: [8101, 8102],
  })
  expect(readPolicy(text, { file: "immunity.yaml" })).toHaveProperty("policy")
  return parse(text.replaceAll("${", "{"))
}

const node = (drivers: string, variables: string, example = ""): Files => ({
  "package.json": {
    scripts: { start: "node server.js" },
    dependencies: Object.fromEntries(drivers.split(" ").map((name) => [name, "1"])),
  },
  "server.js": `${variables.replaceAll(/\w+/g, "use(process.env.$&);")} app.listen(process.env.PORT)`,
  ".env.example": example,
})

it("declares the usual variables in the short form", () => {
  expect(fileFor(node("pg ioredis", "DATABASE_URL REDIS_URL")).services).toEqual({
    db: "postgresql",
    redis: "redis",
  })
})

it.for<[string, Files, object]>([
  ["another name", node("mongoose", "MONGO_URI"), { MONGO_URI: "{url}" }],
  [
    "parts without a port",
    node("pg", "DB_HOST DB_USER DB_PASS DB_NAME"),
    { DB_HOST: "{host}", DB_USER: "{user}", DB_PASS: "{password}", DB_NAME: "{database}", PGPORT: "{port}" },
  ],
  [
    "another scheme",
    node("mysql2", "DB_URL", "DB_URL=mysql2://localhost/shop"),
    { DB_URL: "mysql2://{user}:{password}@{host}:{port}/{database}" },
  ],
  [
    "a cache beside a queue",
    node("ioredis", "QUEUE CACHE", "QUEUE=redis://localhost/0\nCACHE=redis://localhost/1"),
    { QUEUE: "{url}", CACHE: "redis://:{password}@{host}:{port}/1" },
  ],
  [
    "a driver that requires TLS by default",
    {
      "go.mod": "module shop\nrequire github.com/lib/pq v1.10.9\n",
      "main.go":
        'package main\nfunc main() { open(os.Getenv("DATABASE_URL")); http.ListenAndServe(os.Getenv("PORT")) }',
    },
    { DATABASE_URL: "{url}?sslmode=disable" },
  ],
])("names the variables for %s", ([, files, variables]) => {
  expect(Object.values(fileFor(files).services)).toEqual([{ engine: expect.any(String), variables }])
})

it("declares no service whose password or port the application cannot be given", () => {
  expect(fileFor(node("ioredis", "REDIS_HOST REDIS_PORT")).services).toBeUndefined()
  expect(fileFor(node("mysql2", "DB_HOST DB_USER DB_PASS DB_NAME")).services).toBeUndefined()
})

it("keeps a service's variable out of run.env, and gives the build an address that leads nowhere", () => {
  const { run, build } = fileFor(node("pg", "DATABASE_URL"), {
    env: { DATABASE_URL: "file:shop.db", MODE: "a" },
    buildConfig: ["DATABASE_URL", "TOKEN"],
  })
  expect([run.env, build.config]).toEqual([{ MODE: "a" }, ["TOKEN"]])
  expect(build.env.DATABASE_URL).toContain(".invalid:")
})
