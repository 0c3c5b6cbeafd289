import type { Cluster } from "../support/cluster.ts"
import { step } from "../support/steps.ts"
import type { Package } from "./packages.ts"
import { Project } from "./project.ts"
import { Traffic } from "./traffic.ts"

/** Releases a first, a good and a bad commit of a published application. */
export async function releasePackage(
  { name, fetch: download, good, bad, paths }: Package,
  cluster: Cluster,
  window: string | undefined,
  skip: (reason: string) => void,
): Promise<void> {
  const project = new Project(name, cluster)
  try {
    await download(project.folder)
  } catch (error) {
    return skip(`the download failed: ${error}`)
  }
  await step(`${name}, first release`, async () => {
    await project.init(window)
    const commit = project.commit("Add immunity.yaml")
    await project.immunity("app", "add", ".")
    return project.expectOutcome(commit, "succeeded")
  })
  const release = (title: string, change: Package["good"], ...phases: readonly string[]): Promise<void> =>
    step(`${name}, ${title}`, async () => {
      change(project.folder)
      const commit = project.commit(title)
      const traffic = new Traffic(project.url, paths)
      const outcome = await project.expectOutcome(commit, ...phases).finally(() => traffic.stop())
      return `${traffic.failures.length} of ${traffic.requests} requests failed. ${outcome}`
    })
  await release("good release", good, "succeeded")
  await release("bad release", bad, "rolled-back", "failed")
}
