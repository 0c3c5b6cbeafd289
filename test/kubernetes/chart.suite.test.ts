import { connect, createServer, type Server } from "node:net"
import { join } from "node:path"
import { describe, it } from "vitest"
import { errorText } from "../../src/lib/error-text.ts"
import { startEngine } from "../../src/tools/containers/own-engine.ts"
import type { RealCluster } from "../support/kubernetes.ts"
import { realRegistry } from "../support/registry.ts"
import { progress, step } from "../support/steps.ts"
import { runAnalysisJob } from "./analysis-job.ts"
import { availabilityScenario } from "./chart-availability.ts"
import type { ChartContext } from "./chart-checks.ts"
import { loadImages } from "./chart-images.ts"
import { ChartShop } from "./chart-shop.ts"
import { upgradeScenario } from "./chart-upgrade.ts"
import { Installation } from "./installation.ts"
import { onCluster } from "./place.ts"

async function testChart(
  cluster: RealCluster,
  dir: string,
  scenario: (context: ChartContext) => Promise<void>,
): Promise<void> {
  const engine = await startEngine(join(dir, "engine"))
  if ("impossible" in engine) throw new Error(engine.impossible)
  const registry = await realRegistry(join(dir, "registry"))
  let forwarder: Server | undefined
  const installations: Installation[] = []
  try {
    if (!registry) throw new Error("there is no registry")
    forwarder = exposeToPods(Number(registry.host.split(":")[1]), cluster.gateway)
    await step("the images are built", () => loadImages({ engine, cluster, dir }))
    const context: ChartContext = {
      engine,
      cluster,
      dir,
      async install(namespace, secrets) {
        const installation = await Installation.open(
          cluster,
          { namespace, registry: registry.host, dir },
          secrets,
        )
        installations.push(installation)
        return installation
      },
      shop: (repository) => new ChartShop(repository, engine, registry.host),
    }
    await scenario(context)
  } catch (error) {
    progress(`${errorText(error)}\nThe pods at that time:`)
    for (const installation of installations) progress(await installation.describe())
    throw error
  } finally {
    forwarder?.close()
    engine.close()
    await registry?.stop()
  }
}

/** Forwards a port of this machine's address in the pod network to its loopback interface. */
function exposeToPods(port: number, gateway: string): Server {
  return createServer((pod) => {
    const local = connect(port, "127.0.0.1")
    pod.on("error", () => local.destroy()).pipe(local)
    local.on("error", () => pod.destroy()).pipe(pod)
  }).listen(port, gateway)
}

/** The Job shares this cluster, because building and loading the image takes minutes. */
async function withAnalysisJob(context: ChartContext): Promise<void> {
  await step("a restricted namespace runs the Job for Argo Rollouts", () => runAnalysisJob(context.cluster))
  await availabilityScenario(context)
}

const twoNodes = { nodes: ["a", "b"], hasClusterIps: true }

describe("the Helm chart on two nodes under traffic", () => {
  it("keeps its availability while its parts fail", ({ skip }) =>
    onCluster(skip, (cluster, dir) => testChart(cluster, dir, withAnalysisJob), twoNodes))

  it("survives an upgrade from the first chart", ({ skip }) =>
    onCluster(skip, (cluster, dir) => testChart(cluster, dir, upgradeScenario), twoNodes))
})
