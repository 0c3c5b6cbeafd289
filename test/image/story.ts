import { slowMinute, until } from "../../src/testing/wait.ts"
import { Users } from "../hosts/users.ts"
import { type ControlPlane, phaseOf } from "../support/control-plane.ts"
import { Shop } from "../support/shop.ts"

/** The user of the image. */
export const imageUser = 10_001

export type Place = {
  readonly plane: ControlPlane
  /** A folder, not yet there, that control plane and test see under one path. */
  readonly repository: string
  readonly listen: number
  /** The user that the control plane runs as; absent: that of the image. */
  readonly owner?: number | undefined
  /** Called with users coming in, after the first release: nobody may notice. */
  readonly meanwhile: () => Promise<void>
}

/** Adds an application, takes it through a good and a bad commit, and opens its page; returns what was seen. */
export async function story({
  plane,
  repository,
  listen,
  owner = imageUser,
  meanwhile,
}: Place): Promise<object> {
  await until("the control plane", () => plane.call("GET", "/v1/apps"))
  const shop = new Shop(repository, `listen: ${listen}`, owner)
  const ended = (commit: string, phase: string) =>
    until(
      `${commit.slice(0, 7)} to be ${phase}`,
      async () => ((await phaseOf(plane, commit, "production", "shop")) === phase ? true : undefined),
      slowMinute,
      async () => JSON.stringify(await plane.app("shop").catch(String)),
    )
  const first = shop.commit("first")
  await plane.call("POST", "/v1/apps", { url: repository, app: "shop" })
  await ended(first, "succeeded")
  const users = new Users(listen, 50)
  try {
    await meanwhile()
    await ended(shop.commit("good"), "succeeded")
    const requests = users.seen.length
    const failed = users.seen.filter(({ failure }) => failure !== undefined)
    if (failed.length > 0)
      throw new Error(`${failed.length} of ${requests} requests failed: ${failed[0]?.failure}`)
    const bad = shop.commit("bad", 500)
    await ended(bad, "rolled-back")
    await until("answers of the good release", async () => {
      const { status } = await fetch(`http://127.0.0.1:${listen}/`)
      return status === 200 ? true : undefined
    })
    const page = await fetch(`${plane.url}/a/shop`)
    if (page.status !== 200 || !(await page.text()).includes(bad.slice(0, 7)))
      throw new Error(`the page answers ${page.status} and does not name ${bad}`)
    const rollout = (await plane.app("shop")).rollouts.find((one) => bad.startsWith(one.commit))
    return { requests, failed: failed.length, bad: rollout?.sentence }
  } finally {
    await users.stop()
  }
}
