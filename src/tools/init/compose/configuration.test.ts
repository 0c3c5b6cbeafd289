// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose files use this syntax for variables.
import { describe, expect, it } from "vitest"
import { explorationSpec } from "../../../core/exploration/spec.ts"
import { readJob } from "../../../protocol/agent-schemas.ts"
import { linesOf, trialValues } from "./configuration.ts"
import { type Choices, type Files, nodeImage, postgres, proposed, web } from "./product.fixture.ts"
import { tableOf } from "./table.ts"
import { effectiveValues, emptySecrets } from "./values.ts"

/** `seen`: what each container ends up with, by SERVICE.NAME. */
function configured(services: object, files?: Files, choices?: Choices) {
  const result = proposed(services, files, choices)
  const { proposal, policy, configuration, values } = result
  const seen = Object.fromEntries(effectiveValues(policy, values).map(({ key, text }) => [key, text]))
  return { ...result, seen, table: tableOf(proposal, result.services, policy, configuration).join("\n") }
}

const withEnvironment = (environment: object) => ({ web: { ...web, environment } })

describe("a value that names localhost", () => {
  const cases = [
    ["WEBAUTHN_RPID", "localhost", "shop.example.com"],
    ["WEBAUTHN_ORIGIN", "http://localhost:3000", "https://shop.example.com"],
    ["CORS_ORIGINS", "http://localhost:3000,http://127.0.0.1:3000", "https://shop.example.com"],
    ["GOOGLE_REDIRECT_URI", "http://localhost:3000/back", "https://shop.example.com/back"],
    ["SOCKET_URL", "ws://localhost:3000/live", "wss://shop.example.com/live"],
    ["ALLOWED_HOSTS", "localhost", "shop.example.com,localhost,127.0.0.1"],
  ] as const

  describe.for<[string, (name: string, text: string) => [object, Files?]]>([
    ["the Compose file", (name, text) => [withEnvironment({ [name]: text })]],
    ["a default", (name, text) => [withEnvironment({ [name]: `\${${name}:-${text}}` })]],
    [
      "an example",
      (name, text) => [{ web: { ...web, env_file: ".env" } }, { ".env.example": `${name}=${text}` }],
    ],
    [
      "a committed file",
      (name, text) => [{ web: { ...web, env_file: "a.env" } }, { "a.env": `${name}=${text}` }],
    ],
  ])("in %s", ([, place]) => {
    it.for(cases)("gets the domain, and is shown: %s", ([name, text, expected]) => {
      const { seen, table } = configured(...place(name, text))
      expect(seen[`web.${name}`]).toBe(expected)
      expect(table).toContain(`${name}=${expected}   # was ${text}`)
    })
  })

  it("in a list of hosts also gets the name under which another container calls the service", () => {
    const { seen } = configured({
      frontend: { ...web, environment: { API: "http://backend:8000" } },
      backend: { build: ".", expose: [8000], environment: { ALLOWED_HOSTS: "localhost" } },
    })
    expect(seen["backend.ALLOWED_HOSTS"]?.split(",")).toEqual(
      expect.arrayContaining(["shop.example.com", "backend"]),
    )
  })

  it("stays, and is shown, if it names another server", () => {
    const { seen, table } = configured(withEnvironment({ SMTP_HOST: "localhost" }))
    expect(seen["web.SMTP_HOST"]).toBe("localhost")
    expect(table).toContain("SMTP_HOST=localhost   # unchanged")
  })

  it("is replaced in a literal argument of a build", () => {
    const build = { context: ".", args: { VITE_API_URL: "http://localhost:3000/api" } }
    const { seen, written } = configured({ web: { ...web, build } })
    expect(seen["web.VITE_API_URL"]).toBe("https://shop.example.com/api")
    expect(written.build.config).toEqual(["web.VITE_API_URL"])
  })

  it("is replaced through a file of the build if it is a default in a front end's code", () => {
    const { configuration, written } = configured(
      { web },
      {
        Dockerfile: `${nodeImage}\nRUN npm run build`,
        "package.json": { dependencies: { vue: "3" } },
        "src/api.js": 'fetch(import.meta.env.VITE_API_URL || "http://localhost:3000/api")',
      },
    )
    expect(written.compose.services.web.files).toEqual([".env.production.local"])
    expect(configuration.values).toMatchObject([{ text: "VITE_API_URL=https://shop.example.com/api" }])
  })

  it("gets a second host if it names the published port of another service", () => {
    const { seen, written } = configured({
      frontend: { ...web, environment: { NEXT_PUBLIC_API_URL: "http://localhost:4000/v1" } },
      backend: { build: ".", ports: ["4000:8000"], environment: { CORS_ORIGIN: "http://localhost:3000" } },
    })
    expect(seen).toEqual({
      "frontend.NEXT_PUBLIC_API_URL": "https://api.shop.example.com/v1",
      "backend.CORS_ORIGIN": "https://shop.example.com",
    })
    expect(written.compose.services.backend).toEqual({ role: "instance", port: 8000, host: "api.*" })
    expect(written.regions.at(-1).host).toEqual(["shop.example.com", "api.shop.example.com"])
  })
})

describe("an API to which no proxy leads", () => {
  const services = {
    frontend: { build: "web", ports: ["80:3000"] },
    api: { build: "api", ports: ["4000:4000"] },
  }
  const routed = { role: "instance", port: 4000, path: "/api" }

  it("gets a host for all its paths if an example names its port, although that is not published", () => {
    const { written, values } = configured(
      {
        frontend: { build: { context: "web", args: { VITE_API_URL: "${VITE_API_URL:?}" } }, expose: [80] },
        api: { build: ".", expose: [8000] },
      },
      {
        "web/Dockerfile": nodeImage,
        "web/server.js": "",
        ".env.example": "VITE_API_URL=http://localhost:8000/api",
      },
    )
    expect(values.VITE_API_URL).toBe("https://api.shop.example.com/api")
    expect(written.compose.services.api).toEqual({ role: "instance", port: 8000, host: "api.*" })
  })

  it.for<[string, Files, unknown]>([
    ["gets /api if its routes start with that", { "api/server.js": 'app.get("/api/items")' }, routed],
    ["gets /api without the prefix if they do not", {}, { ...routed, strip: true }],
    [
      "gets no route if the front end forwards the calls",
      { "web/next.config.js": '"http://api:4000"' },
      "instance",
    ],
    ["gets no route if the front end has an API too", { "web/app/api/route.js": "" }, "instance"],
  ])("%s", ([, files, expected]) => {
    const images = { "web/Dockerfile": nodeImage, "web/server.js": "", "api/Dockerfile": nodeImage }
    const { written } = proposed(services, { ...images, "api/server.js": 'app.get("/items")', ...files })
    expect(written.compose.services.api).toEqual(expected)
  })
})

describe("the address of a database", () => {
  const db = {
    image: "postgres:17",
    environment: { POSTGRES_USER: "owner", POSTGRES_PASSWORD: "${POSTGRES_PASSWORD}", POSTGRES_DB: "orders" },
  }
  const login = "owner:generated-POSTGRES_PASSWORD"

  it.for([
    ["DATABASE_URL", "", `postgresql://${login}@db:5432/orders`],
    [
      "DATABASE_URL",
      "postgresql+asyncpg://me:mine@localhost/dev",
      `postgresql+asyncpg://${login}@db:5432/orders`,
    ],
    ["DATABASE_URL", "postgres://me:mine@cloud/dev?sslmode=require", `postgres://${login}@db:5432/orders`],
    ["DB_HOST", "localhost", "db"],
    ["DB_PASSWORD", "mine", "generated-POSTGRES_PASSWORD"],
    ["REDIS_URL", "redis://localhost:6379/2", "redis://cache:6379/2"],
  ] as const)("leads %s with the example %j to its service", ([name, example, expected]) => {
    const services = { ...withEnvironment({ [name]: `\${${name}}` }), db, cache: { image: "redis:7" } }
    expect(configured(services, { ".env.example": `${name}=${example}` }).seen[`web.${name}`]).toBe(expected)
  })

  it("has no login for a MongoDB without one", () => {
    const services = { web: { ...web, env_file: ".env" }, mongo: { image: "mongo:7" } }
    const { seen } = configured(services, { ".env.example": "MONGODB_URI=mongodb://localhost:27017/books" })
    expect(seen["web.MONGODB_URI"]).toBe("mongodb://mongo:27017/books?directConnection=true")
  })

  it("is set if the Compose file only passes its variable on", () => {
    const services = { ...withEnvironment(["DATABASE_URL"]), db }
    const { seen } = configured(services, { "server.js": "connect(process.env.DATABASE_URL)" })
    expect(seen["web.DATABASE_URL"]).toBe(`postgresql://${login}@db:5432/orders`)
  })

  it("does not replace the name of an engine", () => {
    const { seen } = configured(
      { web: { ...web, env_file: ".env" }, db },
      { ".env.example": "DATABASE=postgres\nSQL_DATABASE=dev" },
    )
    expect(seen).toMatchObject({ "web.DATABASE": "postgres", "web.SQL_DATABASE": "orders" })
  })

  it("is replaced by that of a disposable server in a trial, if it is outside the Compose file", () => {
    const given = { DATABASE_URL: "postgres://me:mine@cloud.example/shop" }
    const { policy, configuration } = configured(
      withEnvironment({ DATABASE_URL: "${DATABASE_URL}" }),
      {},
      { given },
    )
    const { env, servers } = trialValues(policy, configuration.values, false)
    expect(servers).toEqual(["postgresql"])
    expect(env.DATABASE_URL).not.toMatch(/mine|cloud/)
  })
})

describe("a secret", () => {
  it("is generated if it is named after the application, and makes the verdict conditional if it stays empty", () => {
    const environment = Object.fromEntries(
      ["SHOP_SECRET", "LEDGER_SECRET", "STRIPE_KEY"].map((name) => [name, `\${${name}}`]),
    )
    const { seen, configuration } = configured(withEnvironment(environment))
    expect(seen["web.SHOP_SECRET"]).toBe("generated-SHOP_SECRET")
    expect(emptySecrets(configuration.values)).toEqual(["LEDGER_SECRET"])
  })

  it("of one container reaches the agent in the job of an exploration", () => {
    const { policy } = configured(withEnvironment({ SESSION_SECRET: "public" }), {}, { explores: true })
    const built = { digest: `sha256:${"a".repeat(64)}`, policy } as const
    const spec = policy.explore && explorationSpec(built, built, policy.explore)
    expect(spec?.candidate.run.env).toHaveProperty(["web.SESSION_SECRET"])
    const job = { ...spec, kind: "explore", id: "shop", server: "local", timeout: 1, release: "a".repeat(40) }
    expect(readJob(JSON.parse(JSON.stringify(job)), "job")).toEqual(job)
  })

  it.for(["change-me", "${SESSION_SECRET:-change-me}", "${SESSION_SECRET}"])(
    "is generated for %s",
    (text) => {
      const { seen } = configured(withEnvironment({ SESSION_SECRET: text }))
      expect(seen["web.SESSION_SECRET"]).toBe("generated-SESSION_SECRET")
    },
  )

  it("stays equal in the containers that share it", () => {
    const { seen } = configured({
      ...withEnvironment({ JWT_SECRET: "public" }),
      worker: { build: ".", environment: { SECRET_KEY: "public" } },
    })
    expect(Object.values(seen)).toEqual(["generated-JWT_SECRET", "generated-JWT_SECRET"])
  })

  it("stays if a service has it too", () => {
    const { seen } = configured({ ...withEnvironment({ DB_PASSWORD: "committed" }), db: postgres })
    expect(seen["web.DB_PASSWORD"]).toBe("committed")
  })

  it("of a provider is left to the owner, whatever the example has", () => {
    const { configuration } = configured(withEnvironment({ STRIPE_SECRET_KEY: "${STRIPE_SECRET_KEY:?}" }), {
      ".env.example": "STRIPE_SECRET_KEY=sk_test_1",
    })
    expect(linesOf(configuration.values)).toMatchObject([
      { name: "STRIPE_SECRET_KEY", value: undefined, isShared: false },
    ])
  })

  it("of a provider that is committed rules out a sandbox", () => {
    const { written } = configured(withEnvironment({ STRIPE_SECRET_KEY: "sk_live_1" }))
    expect(written.regions).toMatchObject([{ name: "production" }])
  })
})

describe("the owner's values", () => {
  const given = { SESSION_SECRET: "own-secret", SITE_URL: "https://own.example.org", "web.RP_ID": "own-id" }
  const services = {
    ...withEnvironment({
      SESSION_SECRET: "${SESSION_SECRET}",
      JWT_SECRET: "${JWT_SECRET}",
      SITE_URL: "${SITE_URL:-http://localhost}",
      RP_ID: "localhost",
    }),
    db: { image: "postgres:17", environment: { POSTGRES_PASSWORD: "${POSTGRES_PASSWORD}" } },
  }

  it("are kept", () => {
    expect(configured(services, {}, { given }).seen).toMatchObject({
      "web.SESSION_SECRET": "own-secret",
      "web.SITE_URL": "https://own.example.org",
      "web.RP_ID": "own-id",
    })
  })

  it("are not in immunity.yaml, and neither is a generated secret", () => {
    const { file, written } = configured(services, {}, { given, explores: true })
    expect(Object.keys(written.explore.env)).toEqual(
      expect.arrayContaining(["SESSION_SECRET", "JWT_SECRET", "POSTGRES_PASSWORD"]),
    )
    expect(file).not.toMatch(/own[-.]|generated-/)
  })
})

it("turns off a debug switch that is committed", () => {
  expect(configured(withEnvironment({ DEBUG: "True" })).seen["web.DEBUG"]).toBe("False")
})

it.for([
  [{}, "*"],
  [{ FORWARDED_ALLOW_IPS: "10.0.0.1" }, "10.0.0.1"],
] as const)(
  "lets gunicorn trust the router about HTTPS, unless it has a setting (%j)",
  ([environment, trusted]) => {
    const { seen } = configured({ web: { ...web, command: "gunicorn shop.wsgi", environment } })
    expect(seen["web.FORWARDED_ALLOW_IPS"]).toBe(trusted)
  },
)

it("names a development mode that the Compose file fixes, until the owner overrides it", () => {
  const services = withEnvironment({ NODE_ENV: "development" })
  expect(configured(services).configuration.inDevelopment).toEqual(["web.NODE_ENV"])
  const given = { "web.NODE_ENV": "production" }
  expect(configured(services, {}, { given }).configuration.inDevelopment).toEqual([])
})

it("takes the Dockerfile's value for a variable that has no example", () => {
  const services = withEnvironment({ PORT: "${WEB_PORT}" })
  expect(configured(services, { Dockerfile: `${nodeImage}\nENV PORT=80` }).seen["web.PORT"]).toBe("80")
})
