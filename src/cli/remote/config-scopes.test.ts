import { expect, it } from "vitest"
import { parseEnvFile } from "../../lib/env-file.ts"
import { describeScopes, withScopes } from "./config-scopes.ts"

const secret = (key: string, value = "something") => ({ key, value, secret: true })
const production = { file: "deploy/production.env" }

it.for([
  ["BOT_TOKEN", "real-token", "production"],
  ["FROBNICATOR", "hunter2", "production"],
  ["DOOR_PIN", "1234", "production"],
  ["SECRET_KEY", "abc", "production"],
  ["SLACK_API_URL", "https://hooks.example.com/T0/B0/x", "production"],
  ["API_URL", "https://user:password@example.com", "production"],
  ["REDIS_URL", "redis://localhost:6379", "production"],
  ["SITE_URL", "http://localhost:8102", undefined],
  ["ALLOWED_HOSTS", "localhost,127.0.0.1", undefined],
  ["DEBUG", "False", undefined],
  ["TIMEOUT", "30s", undefined],
] as const)("gives %s=%s from production's file the scope %s", ([key, value, scope]) => {
  expect(withScopes([secret(key, value)], production, { values: [] })[0]?.scope).toBe(scope)
})

it("leaves stored keys and other files as they are, and says who gets them", () => {
  expect(withScopes([secret("TOKEN")], production, { values: [{ key: "TOKEN" }] })).toEqual([secret("TOKEN")])
  const changes = withScopes([secret("TOKEN")], { file: ".env" }, { values: [] })
  expect(describeScopes("shop", changes, undefined, { values: [] })).toEqual([
    expect.stringMatching(/^every region gets the secret TOKEN.*--production-only/),
  ])
})

it("restricts a new secret once the application has such a value", () => {
  const values = [{ key: "SECRET_KEY", productionOnly: true }]
  expect(withScopes([secret("TOKEN")], {}, { values })[0]?.scope).toBe("production")
  expect(withScopes([secret("TOKEN")], { scope: "all" }, { values })[0]?.scope).toBe("all")
})

it("neither shares a regional secret nor hides that the region keeps it", () => {
  const view = { values: [{ key: "TOKEN", region: "production" }] }
  expect(describeScopes("shop", withScopes([secret("TOKEN")], {}, view), undefined, view)).toEqual([
    expect.stringMatching(/^only production gets TOKEN/),
    expect.stringMatching(/production keeps its own value of TOKEN.*--region production/),
  ])
})

it("shares a line only for the exact comment", () => {
  const file =
    'A=1 # all regions\nB="2" # all regions; why\nC=3 # all regions except one\nD="4 # all regions"\n'
  expect(parseEnvFile(Buffer.from(file)).forAllRegions).toEqual(new Set(["A", "B"]))
})
