import { spawnSync } from "node:child_process"
import { chmodSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { Readable } from "node:stream"
import { buffer } from "node:stream/consumers"
import { expect, onTestFinished } from "vitest"
import type { ServiceSpec } from "../../core/model/services.ts"
import { makeFolder } from "../../installation/folders.ts"
import { testFolder } from "../../testing/folders.ts"
import { homeOf, type LocalService, readRecord } from "./records.ts"
import type { StoredService } from "./runtime.ts"
import { serviceServer } from "./service-server.ts"
import { openServices } from "./services.ts"
import { runtimeOf, storedService } from "./storage.ts"
import { dumpService, importDump } from "./transfer.ts"

const signal = new AbortController().signal

/** One service of `shop` on a server of its own, in a folder whose path is too long for a Unix socket. */
export async function runningService(
  spec: ServiceSpec | ((agentDir: string) => Promise<ServiceSpec>),
  engine = "none",
) {
  const root = testFolder()
  chmodSync(root, 0o711)
  const agentDir = join(root, "a-long-name-".repeat(8), "agent")
  makeFolder(dirname(agentDir), 0o711)
  makeFolder(agentDir, 0o711)
  const first = typeof spec === "function" ? await spec(agentDir) : spec
  const server = serviceServer(agentDir, engine)
  const open = () => openServices({ ...server, runsContainers: false, changed: () => undefined })
  let services = await open()
  onTestFinished(() => services.stopAll(), 120_000)
  await services.apply("shop", first)
  const home = homeOf(agentDir, "shop", first)
  const local = async () => ({ ...server, home, record: await readRecord(home) }) as LocalService
  const stored = async () => (await storedService(await local())) as StoredService
  const facts = () => services.list()[0]
  const becomes = (wanted: object) =>
    expect.poll(() => ({ ...facts(), spec: undefined }), { timeout: 120_000 }).toMatchObject(wanted)
  const ready = () => becomes({ state: "ready", problem: undefined, isCurrent: true })
  return {
    ...{ agentDir, home, local, stored, facts, becomes, ready },
    services: () => services,
    apply: (more: Partial<ServiceSpec>) => services.apply("shop", { ...first, ...more }),
    run: async (code: string) => String(await buffer(runtimeOf(await stored()).run(code, signal))).trim(),
    dump: async () => buffer(dumpService(await local(), signal)),
    /** `shell` may wrap the command, which is in `$0`. */
    console: (input: string, shell = "$0") =>
      spawnSync(
        "sh",
        [
          "-c",
          shell,
          `${process.execPath} src/main.ts services console shop ${first.name} --region ${first.region} --dir ${dirname(agentDir)}`,
        ],
        { input, encoding: "utf8", timeout: 120_000 },
      ),
    async load(dump?: Uint8Array) {
      const origin = (await stored())?.storage
      const before = origin?.id
      const cause = { operation: "import", source: "shop.dump" } as const
      const proof = await importDump(
        await local(),
        { dump: dump && Readable.from([dump]), origin, cause },
        signal,
      )
      await expect
        .poll(async () => (await stored())?.storage.id ?? before, { timeout: 120_000 })
        .not.toBe(before)
      await ready()
      return proof
    },
    /** Runs `meanwhile` while there is no agent. */
    async restartAgent(meanwhile: () => unknown = () => undefined) {
      await services.close()
      await meanwhile()
      services = await open()
    },
  }
}

export const pidIn = (home: string): number =>
  JSON.parse(readFileSync(join(home, "storage/process.json"), "utf8")).pid
