import { expect, it } from "vitest"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { appView } from "./app-view.ts"

it("lists every unverified endpoint in its region, although the status names only some", () => {
  const world = new CoreWorld()
  world.push("a1", papiPolicy())
  world.allTheWay()
  const region = world.state.regions.at(-1)?.name ?? ""
  const unverified = ["POST /a", "POST /b", "GET /c", "GET /d"]
  const { regions } = appView(
    world.state,
    1,
    [{ kind: "awaiting-use", region, message: "0 of 4", unverified }],
    0,
  )
  expect(regions.filter((one) => one.unverified)).toMatchObject([{ name: region, unverified }])
})
