import { afterAll, expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { filesOf, roles } from "./notes-product.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

it.skipIf(!engine)(
  "blames no release for its owner's docker commands",
  { timeout: 15 * slowMinute },
  async () => {
    if (!engine) return
    const region = "size: 1, compare: none, strategy: blue-green, bake: 0s"
    const { cluster, text } = await openSite(engine, { keys: roles, region, files: filesOf(1) })
    const wait = { timeout: 3 * slowMinute }
    const ends = async () => (await cluster.timeline()).filter(({ type }) => type === "instance-crashed")
    const containerOf = (service: string): string =>
      engine
        .command("ps", "--format", "{{.Names}}")
        .split("\n")
        .find((name) => name.endsWith(`_${service}`)) ?? ""

    const commands = [
      ["api", "rm", "--force"],
      ["api", "kill"],
      ["bot", "stop", "--time", "1"],
    ]
    for (const [service = "", ...command] of commands) {
      const before = (await ends()).length
      engine.command(...command, containerOf(service))
      await expect.poll(async () => (await ends()).length, wait).toBeGreaterThan(before)
      await cluster.quiet()
    }
    // The agent may or may not see a container between the two halves of a restart.
    engine.command("restart", "--time", "1", containerOf("api"))
    await expect.poll(() => text("/api/version").catch(String), wait).toBe("1 hello")
    await cluster.quiet()

    for (const { title, because } of await ends())
      expect.soft(`${title}: ${because}`).toMatch(/was lost: .*(was removed|by a docker command)/)
  },
)
