import { expect, it, vi } from "vitest"
import { processesByNamespace } from "./namespaces.ts"

const read = vi.hoisted((): string[] => [])

// The processes 10 and 11 are in one container, 20 in another, and the rest on the machine.
vi.mock("node:fs", async (original) => ({
  ...(await original<object>()),
  readdirSync: () => ["1", "10", "11", "20"],
  readlinkSync: (path: string) => `pid:[${/(\d)\d/.exec(path)?.[1] ?? 0}]`,
  readFileSync(path: string) {
    read.push(path)
    return "Name:\tnginx\nState:\tS\nPPid:\t10\n"
  },
}))

it("reads only the processes of the containers that are asked for, and each once", () => {
  const namespaces = processesByNamespace()
  expect([10, 10, 1].map((pid) => namespaces.of(pid).length)).toEqual([2, 2, 0])
  expect(read.filter((path) => path.endsWith("/status"))).toEqual(["/proc/10/status", "/proc/11/status"])
})
