import type { Probe } from "../src/core/responses/probe.ts"
import type { ProbeRequest } from "../src/ports/prober.ts"
import { addressOf, responds } from "./instance.ts"
import type { World } from "./world.ts"

const pages = ["/", "/pricing"]

/** The response of an instance to a rehearsed request, on a site whose front page links to one other page. */
export function probe({ server, timeline }: World, { address, target }: ProbeRequest): Probe {
  const instance = [...server.instances.values()].find((one) => addressOf(one) === address)
  if (instance?.isHung) return { kind: "timeout" }
  if (!instance || !responds(instance, timeline.now)) return { kind: "unreachable" }
  const isBroken = instance.nature === "broken-page" && target === "/pricing"
  return {
    kind: "response",
    status: isBroken ? 500 : pages.includes(target) ? 200 : 404,
    ms: 10,
    type: "HTML",
    bytes: 1_000,
    traits: [],
    isLoop: false,
    isSignIn: false,
    isLimited: false,
    links: pages,
    assets: [],
    disallowed: [],
  }
}
