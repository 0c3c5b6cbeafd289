import { randomBytes } from "node:crypto"
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect } from "vitest"
import type { RealEngine } from "../../../../test/support/engine.ts"
import { artifactFolder } from "../../../agent/artifacts/artifacts.ts"
import { composeService } from "../../../config/compose/services.ts"
import type { ComposeContainer } from "../../../core/model/compose/model.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { ServicePolicy, ServiceSpec } from "../../../core/model/services.ts"
import { provenancesIn } from "../../../providers/builder/index.ts"
import { testFolder } from "../../../testing/folders.ts"
import { serviceSpec } from "../../../testing/service-specs.ts"
import { restoreServices, saveServices } from "../../backup/services.ts"
import { runningService } from "../services.fixture.ts"

type Texts = Readonly<Record<string, string>>

export type Release = {
  readonly container: Partial<ComposeContainer>
  readonly env?: Texts
  /** The secrets of the configuration. */
  readonly secrets?: Texts
  readonly files?: Texts
  /** The image that its build has made, and the last FROM of that. */
  readonly built?: { readonly id: string; readonly from: string }
}

export function policyOf({ container, env = {}, built }: Release): ServicePolicy {
  const policy = composeService(
    {
      ...{ name: "db", role: "service", defaults: [], envFiles: [], mounts: [], aliases: [], dependsOn: [] },
      environment: Object.entries(env).map(([name, value]) => ({ name, value })),
      options: {},
      ...(built && { build: { context: ".", dockerfile: "Dockerfile", args: [] } }),
      ...container,
    },
    { ports: [7_700], baseImage: built?.from, files: [], read: () => undefined },
  )
  if ("problem" in policy) throw new Error(policy.problem)
  return policy
}

/** Stores a release in an agent's folder as a build would, and returns the spec that a control plane sends for it. */
export async function released(
  agentDir: string,
  release: Release,
  more: Partial<ServiceSpec> = {},
): Promise<ServiceSpec> {
  const { name, definition, container } = policyOf(release)
  const [commit, folder] = [randomBytes(20).toString("hex"), testFolder()]
  for (const [path, text] of Object.entries({ "compose.yml": "", ...release.files })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  const { digest: tree } = await artifactFolder(join(agentDir, "artifacts")).add(folder)
  const digest: Digest = `sha256:${randomBytes(32).toString("hex")}`
  await provenancesIn(join(agentDir, "images")).remember({
    ...{
      image: digest,
      tree,
      commit,
      job: "build",
      network: "none",
      bases: [],
      engine: "docker",
      builtAt: 0,
    },
    parts: { [container?.name ?? ""]: (release.built?.id ?? digest) as Digest },
  })
  const secrets = Object.entries(release.secrets ?? {})
  const values = Object.fromEntries(secrets.map(([key, plain]) => [key, { plain }]))
  const configuration = { version: 1, values, secrets: secrets.map(([key]) => key) }
  return serviceSpec(definition, {
    ...{ name, prefersImage: true, source: { release: commit, digest } },
    inputs: container && { container, env: {}, configuration, takenNames: [] },
    ...more,
  })
}

/** A Compose service on a server of its own. */
export async function composeServiceOn(engine: RealEngine, first: Release) {
  const service = await runningService((agentDir) => released(agentDir, first), engine.socket)
  let appliedAt = 0
  /** Resolves once the agent has compared the service with the release. */
  async function release(next: Release, more: Partial<ServiceSpec> = {}) {
    const spec = await released(service.agentDir, next, { hasData: true, appliedAt, ...more })
    await service.apply(spec)
    await service.becomes({ compared: { release: spec.source?.release } })
  }
  return {
    ...service,
    release,
    /** Like `services apply` while the release is queued. */
    restartAs: (next: Release) => release(next, { appliedAt: ++appliedAt }),
    /** The ID of its running container. */
    container: () => engine.command("ps", "--quiet", "--filter", "name=shop.production").trim(),
    /** Runs a command in another container of the region's network, as an application would. */
    async fromNetwork(image: string, command: string) {
      const [network = ""] = engine
        .command("inspect", "--format", "{{.HostConfig.NetworkMode}}", this.container())
        .split("\n")
      return engine.command("run", "--rm", "--network", network, image, "sh", "-c", command).trim()
    },
    /** Takes a backup, and recovers from it after the service's folder and container are gone. */
    async recover(meanwhile: () => unknown = () => undefined) {
      const signal = AbortSignal.timeout(300_000)
      const transfer = { ...(await service.local()), staged: testFolder(), gaps: [], signal }
      const saved = await saveServices(transfer)
      expect(transfer.gaps).toEqual([])
      await service.services().stopAll()
      await service.restartAgent(async () => {
        engine.clear()
        rmSync(service.home, { recursive: true })
        await meanwhile()
        await restoreServices(transfer, saved, "20270101-000000-abc")
      })
      expect(transfer.gaps).toEqual([])
      await service.becomes({ state: "ready", isCurrent: true })
      return saved[0]?.data?.kind
    },
  }
}
