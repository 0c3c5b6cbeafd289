import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Cluster, git } from "../../test/support/cluster.ts"
import { sourceOf } from "../incidents/cases.ts"

export type Settings = {
  /** Keys of the region besides its name, address and size. */
  readonly regionKeys: readonly string[]
  /** More lines of immunity.yaml. */
  readonly policy: string
  readonly webhook: boolean
}

export const app = "shop"

/** Starts a control plane, adds the shop of `bench/incidents`, and removes everything after `use`. */
export async function withShop<T>(settings: Settings, use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.open(1, ([port = 0]) => fileOf(port, settings), {
    app: "bench/incidents/shop",
  })
  try {
    cluster.serve()
    cluster.commit("Open the shop", "none")
    await cluster.add(cluster.plane, app)
    return await use(cluster)
  } finally {
    for (const name of await cluster.close()) console.error(`left behind: ${name}`)
  }
}

/** Commits `code`, which edits each response `r`, and returns the time at which the commit was made. */
export function commitChange(cluster: Cluster, name: string, code: string, { webhook }: Settings): number {
  const source = sourceOf({ name, code, isBad: false })
  if (webhook) cluster.commit(name, "none", { "change.js": source })
  else {
    writeFileSync(join(cluster.repository, "change.js"), source)
    git(cluster.repository, "-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qam", name)
  }
  return Date.now()
}

function fileOf(port: number, { regionKeys, policy }: Settings): string {
  const region = ["name: production", `listen: ${port}`, "size: 2", ...regionKeys].join(", ")
  return `version: 1\napp: ${app}\nstart: node server.js\nregions: [{ ${region} }]\n${policy}\n`
}
