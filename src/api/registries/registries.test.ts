import { createHmac } from "node:crypto"
import { afterAll, describe, expect, it } from "vitest"
import { apiAlone, token } from "../../../test/support/api-alone.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { imageKey } from "../access.ts"
import { pushedImages } from "./index.ts"

const digest = `sha256:${"f".repeat(64)}`
const repository = "registry.example.com/team/papi"

const ofDistribution = (tag: string, action = "push") => ({
  events: [
    { action, target: { digest, repository: "team/papi" } },
    {
      action,
      target: {
        digest,
        repository: "team/papi",
        url: `https://registry.example.com/v2/team/papi/manifests/${digest}`,
        tag,
      },
    },
  ],
})

describe("notifications of registries", () => {
  it.each([
    ["Distribution", ofDistribution("1bffc9a")],
    [
      "Harbor",
      {
        type: "PUSH_ARTIFACT",
        event_data: { resources: [{ digest, tag: "1bffc9a", resource_url: `${repository}:1bffc9a` }] },
      },
    ],
    [
      "GitHub",
      {
        action: "published",
        registry_package: {
          package_version: {
            package_url: `${repository}:1bffc9a`,
            container_metadata: { tag: { name: "1bffc9a", digest } },
          },
        },
      },
    ],
  ])("name the image: %s", (_, body) => {
    expect(pushedImages(body)).toEqual([{ repository, digest, tag: "1bffc9a" }])
  })

  it("name nothing after a pull, and are unknown without a digest", () => {
    expect(pushedImages(ofDistribution("1bffc9a", "pull"))).toEqual([])
    expect(pushedImages({ docker_url: "quay.io/team/papi", updated_tags: ["latest"] })).toBeUndefined()
    for (const body of [undefined, null, 1, "", [], {}, { events: [null] }])
      expect(pushedImages(body)).toBeUndefined()
  })
})

describe("a registry's webhook", async () => {
  const world = new CoreWorld()
  const commit = world.push("a", papiPolicy())
  const { api, changed } = await apiAlone(world)
  afterAll(() => api.close())
  const key = imageKey(token, "papi")
  const send = async (
    body: object,
    headers: Record<string, string> = {},
    query = `?repository=${repository}`,
  ) => {
    changed.length = 0
    const payload = JSON.stringify(body)
    const type = { "content-type": "application/vnd.docker.distribution.events.v2+json" }
    const response = await api.inject({
      method: "POST",
      url: `/webhooks/papi/images${query}`,
      payload,
      headers: { ...type, ...headers },
    })
    return { status: response.statusCode, orders: [...changed], output: response.body }
  }
  const body = ofDistribution(`main-${String(commit).slice(0, 7)}`)
  const bearer = { authorization: `Bearer ${key}` }

  it("releases an image whose tag ends with a commit's id, for the application's key alone", async () => {
    expect(await send(body, bearer)).toMatchObject({ status: 202, orders: ["release-image"] })
    expect(await send(body)).toMatchObject({ status: 401, orders: [] })
    const other = { authorization: `Bearer ${imageKey(token, "web")}` }
    expect(await send(body, other)).toMatchObject({ status: 401, orders: [] })
  })

  it("accepts a body that GitHub signed, and no changed one", async () => {
    const sign = (text: string) => `sha256=${createHmac("sha256", key).update(text).digest("hex")}`
    const signed = { "x-hub-signature-256": sign(JSON.stringify(body)) }
    expect(await send(body, signed)).toMatchObject({ status: 202, orders: ["release-image"] })
    expect(await send({ ...body, more: 1 }, signed)).toMatchObject({ status: 401, orders: [] })
  })

  it("ignores other repositories' images and tags without a commit", async () => {
    expect(await send(ofDistribution("latest"), bearer)).toMatchObject({ status: 202, orders: [] })
    const others = await send(body, bearer, "?repository=registry.example.com/team/web")
    expect(others).toMatchObject({ status: 202, orders: [] })
  })

  it("names the remedy for an address without a repository, and for an unknown format", async () => {
    expect((await send(body, bearer, "")).output).toContain("?repository=HOST/PATH")
    expect((await send({ docker_url: "quay.io/team/papi" }, bearer)).output).toContain("immunity release")
  })
})
