import { expect, it } from "vitest"
import { freeSubnets, routedRanges } from "./subnets.ts"

const table = (...routes: readonly (readonly [string, string])[]) =>
  ["Iface\tDestination", ...routes.map(([to, mask]) => `eth0\t${to}\t0\t0\t0\t0\t0\t${mask}\t0`), ""].join(
    "\n",
  )

it("leaves out the subnets that this machine routes, but not for a default route", () => {
  const free = [...freeSubnets(routedRanges(table(["00000000", "00000000"], ["008010AC", "00FFFFFF"])))]
  expect(free).toHaveLength(1_020)
  expect(free.filter((subnet) => subnet.startsWith("172.16.128."))).toEqual([])
})

it("takes another pool on a machine in 172.16.0.0/12", () => {
  const [first] = freeSubnets(routedRanges(table(["000010AC", "0000F0FF"])))
  expect(first).toMatch(/^10\.213\.\d+\.\d+\/26$/)
})
