// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are the placeholders of immunity.yaml
import { expect, it } from "vitest"
import { readPolicy } from "./read-policy.ts"

const read = (services: string, pins?: string) =>
  readPolicy(
    `version: 1\napp: shop\nstart: node server.js\nregions: [{ name: production, listen: 8080 }]\nservices: ${services}\n`,
    { file: "immunity.yaml", pins },
  )
const errorOf = (...given: Parameters<typeof read>) => {
  const result = read(...given)
  return "problems" in result ? result.problems.map(({ message }) => message).join("\n") : undefined
}

it("reads engines and images, with their usual variables", () => {
  expect(
    read(
      "{ db: postgres:17, cache: redis, hot-keys: { image: memcached:1.6, port: 11211, args: [-m, 64], env: { V: 1.10 } } }",
    ),
  ).toMatchObject({
    policy: {
      run: {
        config: "env",
        services: [
          {
            name: "db",
            definition: { engine: "postgresql", version: "17", port: 5432 },
            variables: { DATABASE_URL: "${url}" },
          },
          { name: "cache", variables: { REDIS_URL: "${url}" } },
          {
            definition: { image: "docker.io/library/memcached:1.6", args: ["-m", "64"], env: { V: "1.10" } },
            variables: { HOT_KEYS_HOST: "${host}", HOT_KEYS_PORT: "${port}" },
          },
        ],
      },
    },
  })
})

it.for([
  ["{ db: oracle }", "for any other image"],
  ["{ ../db: redis }", "a host name"],
  ["{ db: {} }", "needs an engine or an image"],
  ["{ db: { image: memcached } }", "add the port"],
  ["{ db: { image: a/../../containers/json, port: 1 } }", "an image such as"],
  ['{ db: { image: a, port: 1, volumes: ["/etc:/host"] } }', "an absolute path in the image"],
  ["{ db: { engine: redis, volumes: [/data] } }", "remove port and volumes"],
  ["{ a: postgresql, b: mysql }", "DATABASE_URL is also set by the service a"],
  ["{ db: postgresql }\nrun: { env: { DATABASE_URL: x } }", "also set by run.env"],
  ['{ db: { engine: redis, variables: { A: "${pasword}" } } }', "${pasword} is not a placeholder"],
  ['{ db: { engine: redis, variables: { PORT: "${port}" } } }', "sets PORT itself"],
  ["{ db: { engine: redis, variables: {} } }", "no variable gives"],
  ["{ db: redis }\nrouter: gateway", "cannot run on Kubernetes; use a managed database"],
] as const)("rejects %s", ([services, message]) => {
  expect(errorOf(services)).toContain(message)
})

it.for([
  ["postgresql:17", true],
  ["postgresql:18", false],
  ["redis:8", true],
  ["{ image: ghcr.io/team/search:2, port: 1 }", true],
  ["{ image: ghcr.io/team-two/search, port: 1 }", false],
  ["{ engine: redis, image: someone/redis }", false],
] as const)("under pinned images, %s is allowed: %s", ([service, isAllowed]) => {
  expect(errorOf(`{ db: ${service} }`, "services: { images: [postgres:17, redis, ghcr.io/team/*] }")).toEqual(
    isAllowed ? undefined : expect.stringContaining("the server does not allow the image"),
  )
})
