import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { dockerEngine } from "../../src/providers/containers/index.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import type { OwnEngine } from "../../src/tools/containers/own-engine.ts"
import { imageUser } from "../image/story.ts"
import { type ControlPlane, phaseOf } from "../support/control-plane.ts"
import { login } from "../support/registry.ts"
import { Shop } from "../support/shop.ts"

export const repositoryInPods = "/var/lib/immunity/repository"

const [username = "", password = ""] = login.split(":")

/** An application for the chart: a repository, and a CI that builds its images. */
export class ChartShop {
  readonly #shop: Shop
  readonly #engine: OwnEngine
  readonly #registry: string

  constructor(dir: string, engine: OwnEngine, registry: string) {
    this.#shop = new Shop(dir, 'listen: ":8000"', imageUser)
    this.#engine = engine
    this.#registry = registry
    appendFileSync(this.file, "build: { by: ci }\n")
  }

  get file(): string {
    return join(this.#shop.path, "immunity.yaml")
  }

  async add(plane: ControlPlane): Promise<void> {
    this.#shop.commit("empty")
    const body = { url: repositoryInPods, app: "shop" }
    await until("the application to be added", () => plane.call("POST", "/v1/apps", body))
  }

  /** Commits, pushes and reports the image, and waits for the rollout to end in this phase. */
  async release(
    plane: ControlPlane,
    subject: string,
    { status = 200, phase = "succeeded", region = "production" } = {},
  ): Promise<string> {
    const commit = this.#shop.commit(subject, status)
    const signal = AbortSignal.timeout(slowMinute)
    const containers = dockerEngine({ socket: this.#engine.socket, owner: "ci" })
    const digest = await containers.build(
      { context: this.#shop.path, commit, network: "none" },
      () => {},
      signal,
    )
    const copy = await containers.push(digest, `${this.#registry}/team/shop`, { username, password }, signal)
    const image = `${copy.repository}@${copy.manifest}`
    await until("the commit to be known", () => plane.call("POST", "/v1/apps/shop/images", { commit, image }))
    await until(
      `"${subject}" to be ${phase} in ${region}`,
      async () => (await phaseOf(plane, commit, region, "shop")) === phase,
      slowMinute,
      async () => JSON.stringify(await plane.app("shop").catch(String)).slice(0, 3_000),
    )
    return commit
  }
}
