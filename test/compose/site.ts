import { mkdtempSync } from "node:fs"
import { expect, onTestFinished } from "vitest"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { Cluster } from "../support/cluster.ts"
import type { RealEngine } from "../support/engine.ts"
import { commandLineOf } from "../support/for-tests.ts"

type Product = {
  /** The keys of immunity.yaml besides its one region. */
  readonly keys: string
  readonly region: string
  /** The settings in `run`, besides a short `drain`. */
  readonly run?: string
  readonly files: Readonly<Record<string, string>>
  /** Copies libraries into the repository. */
  readonly vendor?: ((repository: string) => void) | undefined
  /** Configuration, as KEY=VALUE. */
  readonly values?: readonly string[]
}

/** Deploys a product on a new server. After its removal at the end of the test, nothing of its groups may be left in the engine. */
export async function openSite(
  engine: RealEngine,
  { keys, region, run = "", files, vendor, values }: Product,
) {
  const pipeline = (port?: number) =>
    `version: 1\napp: papi\n${keys}\nrun: { drain: 2s, ${run} }\nregions:\n  - { name: production, listen: ${port}, ${region} }\n`
  const cluster = await Cluster.open(1, ([port]) => pipeline(port), {
    args: ["--engine", engine.socket],
    app: mkdtempSync(`${engine.folder()}/empty-`),
  })
  const immunity = commandLineOf(cluster)
  onTestFinished(async () => {
    await using _ = { [Symbol.asyncDispose]: async () => void (await cluster.close()) }
    expect(await immunity("app", "remove", "papi", "--reason", "x", "--yes")).toMatchObject({ code: 0 })
    await until(
      "the removal of all groups",
      async () => groupsIn(engine).length === 0 || undefined,
      3 * slowMinute,
    )
  }, 6 * slowMinute)
  vendor?.(cluster.repository)
  cluster.serve()
  if (values) {
    cluster.commit("Begin [skip deploy]", "none", { "immunity.yaml": "" })
    await cluster.add()
    expect(await immunity("config", "set", "papi", ...values, "--reason", "x", "--yes")).toMatchObject({
      code: 0,
    })
  }
  const first = cluster.commit("Open", "none", { ...files, "immunity.yaml": pipeline(cluster.ports[1]) })
  await cluster.add()
  await cluster.climb(first, "succeeded")
  const site = `http://127.0.0.1:${cluster.ports[1]}`
  const text = async (path: string, method = "GET") => (await fetch(site + path, { method })).text()
  const unlock = async () => {
    if ((await cluster.app()).locks.length > 0)
      expect(await immunity("lock", "release", "papi", "--reason", "x", "--yes")).toMatchObject({ code: 0 })
  }
  return { cluster, site, text, immunity, unlock }
}

/** The instances that have a container, a network or a volume. */
export function groupsIn({ command }: RealEngine): readonly string[] {
  const own = ["--filter", "label=immunity.group", "--format", '{{.Label "immunity.group"}}']
  const all = [
    ["ps", "--all"],
    ["network", "ls"],
    ["volume", "ls"],
  ].map((list) => command(...list, ...own))
  return [...new Set(all.join("\n").split("\n").filter(Boolean))].sort()
}
