import { execFile } from "node:child_process"
import { promisify } from "node:util"
import { afterAll, describe, expect, it } from "vitest"
import { parse } from "yaml"
import { realCluster } from "../../../test/support/kubernetes.ts"
import { until } from "../../testing/wait.ts"

const cluster = await realCluster()
afterAll(() => cluster?.close())

const signal = AbortSignal.timeout(60_000)
const template = {
  metadata: { labels: { app: "web" } },
  spec: {
    containers: [
      {
        name: "web",
        image: "registry.example.com/web:1",
        command: ["./web"],
        ports: [{ containerPort: 8080 }],
        readinessProbe: { httpGet: { port: 8080 } },
        resources: { limits: { memory: "64Mi" } },
        env: [{ name: "WORD", value: "hello" }],
      },
    ],
  },
}
const selector = { matchLabels: { app: "web" } }

/** A kind whose objects are kept as they are, in the place of the real definition. */
const kindOf = (group: string, version: string, kind: string, plural: string) => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `${plural}.${group}` },
  spec: {
    group,
    scope: "Namespaced",
    names: { kind, plural, singular: kind.toLowerCase() },
    versions: [
      {
        name: version,
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
      },
    ],
  },
})

describe.skipIf(!cluster)("a workload of a real cluster", () => {
  if (!cluster) return
  const { api, kubeconfig } = cluster
  const create = (path: string, body: object) => api.call({ method: "POST", path, body, signal })
  const imported = async (name: string) => {
    const argv = ["src/main.ts", "import", "kubernetes", name, "--kubeconfig", kubeconfig, "--json"]
    const { stdout } = await promisify(execFile)(process.execPath, argv)
    const { yaml, report } = JSON.parse(stdout) as { yaml: string; report: { kind: string; what: string }[] }
    const dropped = report.filter(({ kind }) => kind === "dropped").map(({ what }) => what)
    return { yaml: parse(yaml), dropped }
  }

  it("is imported with all that the API server filled in, and stays as it is", async () => {
    const body = {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: "web" },
      spec: { selector, template },
    }
    await create("apis/apps/v1 deployments", body)
    const get = { method: "GET", path: "apis/apps/v1 deployments/web", signal } as const
    const generation = async () =>
      ((await api.call(get)) as { metadata: { generation: number } }).metadata.generation
    const before = await generation()
    const { yaml, dropped } = await imported("deployment/web")
    expect(yaml).toMatchObject({ start: "./web", run: { memory: "64Mi", env: { WORD: "hello" } } })
    expect(yaml.run).not.toHaveProperty("pod")
    expect(dropped).toEqual([
      "spec.template.metadata.labels.app",
      'spec.selector {"matchLabels":{"app":"web"}}',
      'spec.template.spec.containers[web].imagePullPolicy "IfNotPresent"',
    ])
    expect(await generation()).toBe(before)
  })

  it("is found as a Rollout or a Canary as well", async () => {
    for (const definition of [
      kindOf("argoproj.io", "v1alpha1", "Rollout", "rollouts"),
      kindOf("flagger.app", "v1beta1", "Canary", "canaries"),
    ])
      await cluster.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    const steps = [{ setWeight: 20 }, { pause: { duration: "5m" } }]
    const rollout = { apiVersion: "argoproj.io/v1alpha1", kind: "Rollout", metadata: { name: "shop" } }
    const canary = { apiVersion: "flagger.app/v1beta1", kind: "Canary", metadata: { name: "web" } }
    const targetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" }
    await until("the new kinds", () =>
      create("apis/argoproj.io/v1alpha1 rollouts", {
        ...rollout,
        spec: { replicas: 2, selector, template, strategy: { canary: { steps } } },
      }),
    )
    await until("the new kinds", () =>
      create("apis/flagger.app/v1beta1 canaries", {
        ...canary,
        spec: { targetRef, service: { port: 80, targetPort: 8080 }, analysis: { stepWeight: 50 } },
      }),
    )
    expect((await imported("rollout/shop")).yaml.regions).toMatchObject([
      { canary: ["20%", "100%"], size: 2 },
    ])
    expect((await imported("canary/web")).yaml).toMatchObject({
      start: "./web",
      regions: [{ listen: ":80" }],
    })
  })
})
