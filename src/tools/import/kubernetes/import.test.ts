import { describe, expect, it } from "vitest"
import { parse, stringify } from "yaml"
import { readPolicy } from "../../../config/read-policy.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { type ImportOptions, importKubernetes } from "./import.ts"
import { readObjects } from "./objects.ts"

type Change = (deployment: ReturnType<typeof web>) => unknown

/** A Deployment with one field of each sort, as users write them. */
const web = () => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: {
    replicas: 3,
    strategy: { type: "RollingUpdate" },
    template: {
      metadata: { annotations: {} as Record<string, string> },
      spec: {
        containers: [
          {
            name: "web",
            image: "registry.example.com:5000/team/web:1.4.2",
            command: ["node", "server.js"],
            ports: [{ name: "http", containerPort: 8080 }],
            readinessProbe: { httpGet: { path: "/ready", port: "http" } },
          } as Record<string, unknown>,
        ],
      } as Record<string, unknown> & { containers: Record<string, unknown>[] },
    },
  },
})
const container =
  (keys: object): Change =>
  ({ spec }) =>
    Object.assign(spec.template.spec.containers[0] ?? {}, keys)

function imported(text: string, options: ImportOptions = {}) {
  const { yaml, report } = importKubernetes(readObjects(text), options)
  const read = readPolicy(stringify(yaml), { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(JSON.stringify(read.problems))
  const linesOf = (kind: string) =>
    report.filter((line) => line.kind === kind).map(({ what, how }) => `${what}: ${how}`)
  const policy: Policy = read.policy
  return {
    yaml,
    policy,
    report,
    mapped: linesOf("mapped"),
    changed: linesOf("changed"),
    dropped: linesOf("dropped"),
  }
}
const fromWeb = (
  change: Change = () => undefined,
  options: ImportOptions = {},
  more: readonly object[] = [],
) => {
  const deployment = web()
  change(deployment)
  return imported([deployment, ...more].map((object) => stringify(object)).join("---\n"), options)
}

describe("a Deployment", () => {
  it("becomes an immunity.yaml that does the same", () => {
    const resources = { limits: { memory: "512Mi", cpu: "500m" } }
    const found = fromWeb(container({ resources, env: [{ name: "LOG", value: "info" }] }))
    expect(found.yaml).toEqual({
      version: 1,
      app: "web",
      build: { by: "ci" },
      start: "node server.js",
      run: {
        health: { path: "/ready", every: "10s", timeout: "1s", healthy: 1, unhealthy: 3 },
        drain: "30s",
        memory: "512Mi",
        cpus: 0.5,
        env: { LOG: "info" },
      },
      regions: [{ name: "production", listen: ":8080", size: 3, deadline: "10m" }],
    })
    expect(found.dropped).toEqual([])
    expect(found.changed).toEqual([])
  })

  it("is read from JSON, a List and several documents, with other objects beside it", () => {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items: [web()] })
    const service = "apiVersion: v1\nkind: Service\nmetadata: { name: web }\n---\n"
    for (const text of [list, `${service}${stringify(web())}`, `\n---\n${stringify(web())}---\n`])
      expect(imported(text).policy.app).toBe("web")
  })

  it("reports each field that has no equivalent, at any depth", () => {
    const { dropped } = fromWeb((deployment) => {
      Object.assign(deployment.spec, { mystery: { deep: [2, 3] } })
      container({ readinessProbe: { httpGet: { path: "/", port: 8080, mystery: 5 } } })(deployment)
    })
    expect(dropped).toEqual([
      "spec.template.spec.containers[web].readinessProbe.httpGet.mystery 5: there is no equivalent",
      "spec.mystery.deep [2,3]: there is no equivalent",
    ])
  })

  it("ignores fields that the API server fills in", () => {
    const { dropped } = fromWeb((deployment) => {
      Object.assign(deployment.metadata, {
        namespace: "shop",
        uid: "1",
        resourceVersion: "7",
        generation: 2,
        creationTimestamp: "2026-01-01T00:00:00Z",
        annotations: {
          "deployment.kubernetes.io/revision": "2",
          "kubectl.kubernetes.io/last-applied-configuration": "{}",
        },
      })
      Object.assign(deployment.spec, { revisionHistoryLimit: 10, progressDeadlineSeconds: 600 })
      Object.assign(deployment, { status: { replicas: 3 } })
      Object.assign(deployment.spec.template.spec, {
        restartPolicy: "Always",
        terminationGracePeriodSeconds: 30,
        dnsPolicy: "ClusterFirst",
        securityContext: {},
        schedulerName: "default-scheduler",
      })
      container({
        terminationMessagePath: "/dev/termination-log",
        terminationMessagePolicy: "File",
        resources: {},
      })(deployment)
    })
    expect(dropped).toEqual([])
  })

  it("never writes a secret: references stay, and for others it says how to give them", () => {
    const reference = { name: "DB_PASSWORD", valueFrom: { secretKeyRef: { name: "db", key: "pass.word" } } }
    const env = [
      reference,
      { name: "DB_USER", value: "web$$1" },
      { name: "DATABASE", value: "postgres://$(DB_USER):$(DB_PASSWORD)@db/web" },
      { name: "BROKER", value: "amqp://$(DB_USER):hunter2@queue" },
      { name: "API_TOKEN", value: "hunter2" },
      { name: "COPY", value: "$(API_TOKEN)" },
      { name: "TOKEN_SECONDS", value: "60" },
    ]
    const envFrom = [{ secretRef: { name: "keys" } }]
    const found = fromWeb(container({ env, envFrom }))
    expect(found.policy.run.env).toEqual({ DB_USER: "web$1", TOKEN_SECONDS: "60" })
    const database = { name: "DATABASE", value: "postgres://web$$1:$(DB_PASSWORD)@db/web" }
    expect(found.policy.run.pod).toEqual({
      containers: [{ name: "app", env: [reference, database], envFrom }],
    })
    expect(JSON.stringify(found)).not.toContain("hunter2")
    expect(found.dropped.map((line) => line.replace(/:.*/, ""))).toEqual(
      ["BROKER", "API_TOKEN", "COPY"].map((name) => `spec.template.spec.containers[web].env[${name}]`),
    )
    expect(found.dropped[1]).toContain("immunity config set web --secret API_TOKEN")
  })

  it("finds variables in ConfigMaps beside it, and refers to those that are missing", () => {
    const map = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "texts" },
      data: { GREETING: "hello", a: "b" },
    }
    const env = [
      { name: "WORD", valueFrom: { configMapKeyRef: { name: "texts", key: "a" } } },
      { name: "LINE", value: "$(GREETING), $$(WORD)" },
      { name: "LOST", valueFrom: { configMapKeyRef: { name: "gone", key: "a" } } },
    ]
    const found = fromWeb(container({ env, envFrom: [{ configMapRef: { name: "texts" } }] }), {}, [map])
    expect(found.policy.run.env).toEqual({ GREETING: "hello", a: "b", WORD: "b", LINE: "hello, $(WORD)" })
    expect(found.policy.run.pod).toEqual({ containers: [{ name: "app", env: [env[2]] }] })
    expect(found.dropped).toEqual([])
  })

  it("listens on PORT where it had another port", () => {
    const ports = [
      { containerPort: 9090, name: "metrics" },
      { containerPort: 3000, name: "web" },
    ]
    const env = [
      { name: "PORT", value: "3000" },
      { name: "ASPNETCORE_URLS", value: "http://+:3000" },
      { name: "TIMEOUT", value: "3000" },
      { name: "POD", valueFrom: { fieldRef: { apiVersion: "v1", fieldPath: "metadata.name" } } },
    ]
    const command = ["./web", "--port", "3000", "--listen=0.0.0.0:3000", "--limit=3000", "it's $(TIMEOUT)"]
    const found = fromWeb(container({ ports, env, command, readinessProbe: undefined }))
    expect(found.policy.run.start).toBe(
      `POD="$IMMUNITY_INSTANCE" ASPNETCORE_URLS=http://+:$PORT ./web --port $PORT --listen=0.0.0.0:$PORT --limit=3000 'it'\\''s '"$TIMEOUT"`,
    )
    expect(found.policy.run.env).toEqual({ TIMEOUT: "3000" })
    expect(found.policy.regions[0]?.listen).toBe("0.0.0.0:3000")
    const silent = fromWeb(container({ ports }))
    expect(silent.changed.join()).toContain("neither its command nor its variables name 3000")
  })

  it("never makes a command of a variable's name", () => {
    const fieldRef = { fieldPath: "metadata.name" }
    const env = ["pod-name", "HOST"].map((name) => ({ name, valueFrom: { fieldRef } }))
    const found = fromWeb(container({ env }))
    expect(found.policy.run.start).toBe("node server.js")
    expect(found.changed).toHaveLength(2)
  })

  it("runs a script of its shell as it is", () => {
    const command = ["/bin/sh", "-c", "./prepare && exec ./web"]
    expect(fromWeb(container({ command })).policy.run.start).toBe("./prepare && exec ./web")
    const env = [{ name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }]
    expect(fromWeb(container({ command, env })).policy.run.start).toBe(
      'export POD="$IMMUNITY_INSTANCE"; ./prepare && exec ./web',
    )
  })

  it("needs the command of its image where it names none", () => {
    const args = ["--verbose"]
    expect(() => fromWeb(container({ command: undefined, args }))).toThrow(
      /containers\[web\]\.command is absent.*--start "node server\.js"/,
    )
    const found = fromWeb(container({ command: undefined, args }), { start: "./web --verbose" })
    expect(found.policy.run.start).toBe("./web --verbose")
  })

  it("takes the health check from any HTTP probe", () => {
    const httpGet = {
      path: "live",
      port: 9000,
      scheme: "HTTPS",
      httpHeaders: [
        { name: "host", value: "shop.example.com" },
        { name: "X-Probe", value: "1" },
      ],
    }
    const livenessProbe = {
      httpGet,
      periodSeconds: 90,
      timeoutSeconds: 5,
      failureThreshold: 2,
      initialDelaySeconds: 9,
    }
    const found = fromWeb(container({ readinessProbe: { tcpSocket: { port: 8080 } }, livenessProbe }))
    expect(found.policy.run.health).toEqual({
      path: "/live",
      host: "shop.example.com",
      every: 90_000,
      timeout: 5_000,
      healthy: 1,
      unhealthy: 2,
    })
    expect(found.changed).toHaveLength(2)
    expect(found.dropped.map((line) => line.replace(/:.*/, "").replace(/.*\]\./, ""))).toEqual([
      "readinessProbe tcpSocket",
      "livenessProbe.initialDelaySeconds 9",
      expect.stringContaining("httpHeaders[X-Probe]"),
    ])
  })

  it("is a worker without ports", () => {
    const found = fromWeb(container({ ports: undefined, readinessProbe: undefined }))
    expect(found.policy.run.health.runs).toBe(true)
    expect(found.yaml.regions).toEqual([{ name: "production", size: 3, deadline: "10m" }])
  })

  it("takes memory and processors in every notation of Kubernetes", () => {
    const limits = (memory: unknown, cpu: unknown, requests = {}) => {
      const { run } = fromWeb(container({ resources: { limits: { memory, cpu }, requests } })).policy
      return [run.memory, run.cpus]
    }
    expect(limits("1.5Gi", 2)).toEqual([1.5 * 2 ** 30, 2])
    expect(limits("500M", "250m")).toEqual([500_000_000, 0.25])
    expect(limits(134_217_728, "0.5")).toEqual([2 ** 27, 0.5])
    expect(limits("1e9", "10m")).toEqual([1e9, 0.05])
    expect(limits("512m", "1")).toEqual([2 ** 20, 1])
    expect(limits(undefined, undefined, { memory: "4Gi", cpu: "100m" })).toEqual([2 ** 32, undefined])
  })

  it("has one application: the named container, the usual one, or the first with a port", () => {
    const beside = {
      name: "proxy",
      image: "envoy",
      command: ["envoy"],
      env: [{ name: "API_KEY", value: "hunter2" }],
    }
    const withProxy: Change = ({ spec }) => spec.template.spec.containers.unshift(beside)
    const found = fromWeb(withProxy)
    expect(found.policy.run.start).toBe("node server.js")
    const { env: _secret, ...proxy } = beside
    expect(found.policy.run.pod).toEqual({ containers: [{ ...proxy, env: [] }] })
    expect(found.dropped).toEqual([
      expect.stringMatching(/^spec\.template\.spec\.containers\[proxy\]\.env\[API_KEY\]: a secret/),
    ])
    expect(fromWeb(withProxy, { container: "proxy" }).policy.run.start).toBe("envoy")
    const annotated = fromWeb((deployment) => {
      withProxy(deployment)
      deployment.spec.template.metadata.annotations["kubectl.kubernetes.io/default-container"] = "proxy"
    })
    expect(annotated.policy.run.start).toBe("envoy")
    expect(() => fromWeb(withProxy, { container: "x" })).toThrow("--container x is not in")
  })

  it("that is recreated never serves two releases at the same time", () => {
    const { policy } = fromWeb(({ spec }) => (spec.strategy = { type: "Recreate" }))
    expect(policy.regions[0]).toMatchObject({ strategy: "recreate" })
  })

  it("keeps its autoscaler, which leaves out replicas", () => {
    const autoscaler = {
      apiVersion: "autoscaling/v1",
      kind: "HorizontalPodAutoscaler",
      metadata: { name: "any" },
      spec: {
        scaleTargetRef: { kind: "Deployment", name: "web" },
        minReplicas: 6,
        maxReplicas: 20,
        targetCPUUtilizationPercentage: 60,
      },
    }
    const withoutReplicas: Change = ({ spec }) => Object.assign(spec, { replicas: undefined })
    expect(fromWeb(withoutReplicas, {}, [autoscaler]).policy.regions[0]).toMatchObject({
      size: 6,
      autoscale: { max: 20, metrics: [{ resource: { name: "cpu", target: { averageUtilization: 60 } } }] },
    })
    expect(fromWeb(withoutReplicas).changed).toEqual([expect.stringContaining("if an autoscaler sets it")])
  })

  it("keeps labels and annotations, except those that the old Service selects by", () => {
    const { policy, dropped } = fromWeb(({ spec }) => {
      Object.assign(spec, { selector: { matchLabels: { app: "web" } } })
      Object.assign(spec.template.metadata, { labels: { app: "web", team: "shop" } })
      spec.template.metadata.annotations["prometheus.io/scrape"] = "true"
    })
    expect(policy.run.pod).toEqual({
      labels: { team: "shop" },
      annotations: { "prometheus.io/scrape": "true" },
    })
    expect(dropped).toContainEqual(expect.stringContaining("labels.app: the old workload's Service"))
  })

  it("leaves out the labels of selector expressions, and of each Service that selects its pods", () => {
    const service = (selector?: object) => ({
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "a" },
      spec: { selector },
    })
    const { policy } = fromWeb(
      ({ spec }) => {
        Object.assign(spec, { selector: { matchExpressions: [{ key: "app", operator: "Exists" }] } })
        Object.assign(spec.template.metadata, { labels: { app: "web", tier: "front", team: "shop" } })
      },
      {},
      [
        service({ tier: "front", "rollouts-pod-template-hash": "1" }),
        service({ team: "shop", app: "cache" }),
        service(),
      ],
    )
    expect(policy.run.pod).toEqual({ labels: { team: "shop" } })
  })

  it("names images without their tags", () => {
    expect(fromWeb().mapped[0]).toContain("--image registry.example.com:5000/team/web@sha256:…")
  })

  it("gets a valid name and size", () => {
    const { policy } = fromWeb((deployment) => {
      deployment.metadata.name = "2.web.shop"
      deployment.spec.replicas = 0
    })
    expect([policy.app, policy.regions[0]?.size]).toEqual(["web-shop", 1])
  })
})

describe("a pod template", () => {
  const template =
    (fields: object, own: object = {}): Change =>
    (deployment) => {
      Object.assign(deployment.spec.template.spec, fields)
      container(own)(deployment)
    }

  it("keeps the remaining pod fields in run.pod, and reports the permission that this needs", () => {
    const fields = {
      nodeSelector: { disk: "ssd" },
      tolerations: [{ operator: "Exists" }],
      priorityClassName: "high",
      hostAliases: [{ ip: "10.0.0.1", hostnames: ["db"] }],
      imagePullSecrets: [{ name: "registry" }],
      serviceAccountName: "reader",
      securityContext: { fsGroup: 1000 },
      mystery: 1,
      volumes: [
        { name: "data", persistentVolumeClaim: { claimName: "data" } },
        { name: "tmp", emptyDir: {} },
      ],
    }
    const own = {
      volumeMounts: [{ name: "data", mountPath: "/data" }],
      workingDir: "/srv",
      securityContext: { runAsUser: 0 },
      lifecycle: { postStart: { exec: { command: ["true"] } } },
    }
    const gpu = { limits: { memory: "1Gi", "nvidia.com/gpu": 1 } }
    const found = fromWeb(template(fields, { ...own, resources: gpu }))
    expect(found.policy.run.pod).toEqual({
      ...fields,
      containers: [{ name: "app", ...own, resources: { limits: { "nvidia.com/gpu": 1 } } }],
    })
    expect(found.dropped).toEqual([])
    expect(found.changed).toEqual([expect.stringMatching(/^run\.pod: requires --pod-fields/)])
  })

  it("runs the image of the release in each container that had the application's", () => {
    const { image } = web().spec.template.spec.containers[0] ?? {}
    const initContainers = [
      { name: "migrate", image, command: ["./migrate"] },
      { name: "logs", image: "fluentbit", restartPolicy: "Always" },
    ]
    const { run } = fromWeb(template({ initContainers })).policy
    expect(run.pod).toEqual({
      initContainers: [{ name: "migrate", command: ["./migrate"] }, initContainers[1]],
    })
  })

  it("keeps its pods apart from each other, and not from those of the release before", () => {
    const term = (app: string) => ({
      topologyKey: "kubernetes.io/hostname",
      labelSelector: { matchLabels: { app } },
    })
    const affinity = {
      podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term("web"), term("db")] },
    }
    const found = fromWeb((deployment) => {
      Object.assign(deployment.spec.template.metadata, { labels: { app: "web", tier: "front" } })
      template({ affinity })(deployment)
    })
    const own = {
      topologyKey: "kubernetes.io/hostname",
      labelSelector: { matchLabels: { "immunity.app": "web" } },
      matchLabelKeys: ["immunity.region", "immunity.release"],
    }
    expect(found.policy.run.pod).toEqual({
      labels: { app: "web", tier: "front" },
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [own, term("db")] } },
    })
  })

  it("reports port changes that affect a sidecar", () => {
    const { changed } = fromWeb((deployment) => {
      container({ ports: [{ containerPort: 3000 }], command: ["./web", "--port=3000"] })(deployment)
      deployment.spec.template.spec.containers.push({ name: "proxy", ports: [{ containerPort: 8080 }] })
    })
    expect(changed.join("\n")).toContain("the port 3000: sidecar containers reach the application at 8080")
    expect(changed.join("\n")).toContain("containers[proxy].ports 8080: the application uses this port")
  })
})

const target = stringify({ ...web(), spec: { ...web().spec, replicas: 0 } })
const analysisTemplate = (name: string, metrics: readonly object[]) =>
  stringify({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "AnalysisTemplate",
    metadata: { name },
    spec: { args: [{ name: "hash" }, { name: "code", value: "5.." }], metrics },
  })

describe("a Rollout of Argo Rollouts", () => {
  const rollout = (strategy: object, spec: object = { template: web().spec.template }) =>
    stringify({
      apiVersion: "argoproj.io/v1alpha1",
      kind: "Rollout",
      metadata: { name: "web" },
      spec: { replicas: 5, ...spec, strategy },
    })
  const canary = (...steps: readonly object[]) => imported(rollout({ canary: { steps } }))
  const [timed, endless] = [(duration: string | number) => ({ pause: { duration } }), { pause: {} }]

  it("keeps its weights, and compares for as long as it paused", () => {
    const found = canary({ setWeight: 10 }, timed("10m"), { setWeight: 30 }, timed(600), { setWeight: 100 })
    expect(found.yaml.regions).toEqual([
      {
        name: "production",
        listen: ":8080",
        size: 5,
        canary: ["10%", "30%", "100%"],
        compare: { for: "10m" },
        deadline: "10m",
      },
    ])
    expect([...found.changed, ...found.dropped]).toEqual([])
  })

  it("keeps manual approvals: at each weight, or once", () => {
    const each = canary({ setWeight: 20 }, endless, { setWeight: 50 }, endless)
    expect(each.policy.autonomy.advance).toBe("manual")
    const once = canary(
      { setWeight: 20 },
      endless,
      { setWeight: 50 },
      timed("40s"),
      { setWeight: 60 },
      timed("1h"),
    )
    expect(once.policy.regions[0]).toMatchObject({ gate: {}, compare: { for: 3_600_000 } })
    expect(once.changed).toHaveLength(2)
  })

  it("names steps without an equal, with their values", () => {
    const found = canary(
      { setWeight: 5 },
      { setCanaryScale: { weight: 25 } },
      { experiment: { duration: "1h" } },
    )
    expect(found.dropped.map((line) => line.replace(/: a canary.*/, ""))).toEqual([
      'spec.strategy.canary.steps[1] {"setCanaryScale":{"weight":25}}',
      'spec.strategy.canary.steps[2] {"experiment":{"duration":"1h"}}',
    ])
  })

  it("takes its pods from the Deployment that it refers to", () => {
    const workloadRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" }
    const text = `${rollout({ canary: {} }, { workloadRef })}---\n${target}`
    expect(imported(text).policy).toMatchObject({ run: { start: "node server.js" }, regions: [{ size: 5 }] })
    expect(() => imported(rollout({ canary: {} }, { workloadRef }))).toThrow("there is no Deployment web")
  })

  it("keeps queries that select the new pods, with their limits", () => {
    const prometheus = (query: string) => ({ prometheus: { address: "http://prom:9090", query } })
    const pods = 'pod=~"web-{{args.hash}}-.*",code=~"{{ args.code }}"'
    const template = analysisTemplate("rates", [
      {
        name: "Errors",
        failureCondition: "result[0] > 0.05",
        provider: prometheus(`sum(rate(errors{${pods}}[5m]))`),
      },
      {
        name: "ok",
        successCondition: "result >= 0.95",
        provider: prometheus('ok{rollouts_pod_template_hash="{{args.hash}}"}'),
      },
      { name: "all", successCondition: "result > 1", provider: prometheus('ok{service="web"}') },
      {
        name: "hard",
        successCondition: "all(result, # > 1)",
        provider: prometheus('x{pod=~"{{args.hash}}"}'),
      },
      { name: "job", provider: { job: { spec: {} } } },
    ])
    const args = [{ name: "hash", valueFrom: { podTemplateHashValue: "Latest" } }]
    const analysis = { templates: [{ templateName: "rates" }, { templateName: "gone" }], args }
    const found = imported(`${rollout({ canary: { analysis, steps: [{ setWeight: 20 }] } })}---\n${template}`)
    const { list } = found.yaml.metrics as { readonly list: object }
    expect(list).toEqual({
      errors: {
        source: "prometheus",
        worse: "up",
        critical: true,
        max: 0.05,
        query: `sum(rate(errors{pod="\${instance}",code=~"5.."}[5m]))`,
      },
      ok: { source: "prometheus", query: `ok{pod="\${instance}"}`, worse: "down", critical: true, min: 0.95 },
      hard: { source: "prometheus", query: `x{pod="\${instance}"}`, worse: "down", critical: true, min: 1 },
    })
    expect(found.changed).toEqual([])
    expect(found.dropped.map((line) => line.replace(/:.*/, ""))).toEqual(
      ["[rates].all", "[rates].job", "[gone]"].map((end) => `spec.strategy.canary.analysis${end}`),
    )
  })

  const hash = { name: "hash", valueFrom: { podTemplateHashValue: "Latest" } }
  const errors = (condition: object, address = "http://prom:9090") =>
    analysisTemplate("rates", [
      {
        name: "a",
        ...condition,
        provider: { prometheus: { address, query: 'a{pod=~"{{args.hash}}",code="{{args.code}}"}' } },
      },
    ])
  const analysisWith = (...args: readonly object[]) => ({
    templates: [{ templateName: "rates" }],
    args: [hash, ...args],
  })

  it.each([
    ["successCondition", "len(result) == 0 || result[0] < 0.05", { worse: "up", max: 0.05 }],
    ["successCondition", "isNaN(result[0]) or (asFloat(result[0]) <= 5e-2)", { worse: "up", max: 0.05 }],
    ["successCondition", "0.05 > default(result[0], 0)", { worse: "up", max: 0.05 }],
    ["successCondition", "len(result) > 0 && result[0] >= {{ args.least }}", { worse: "down", min: 0.9 }],
    ["successCondition", "result >= 99 && result <= 100", { worse: "down", min: 99, max: 100 }],
    ["failureCondition", "any(result, {# > 3})", { worse: "up", max: 3 }],
    ["failureCondition", "result[0] < 0.9", { worse: "down", min: 0.9 }],
    ["successCondition", "!(result[0] < 0.05)", undefined],
    ["successCondition", "1 - result[0] < 0.05", undefined],
    ["successCondition", "result[0] < 1 || result[0] > 9", undefined],
    ["successCondition", "result[0] > 10 && result[0] < 20", undefined],
    ["successCondition", "result[0] == 1", undefined],
  ])("never inverts the %s %s", (key, condition, expected) => {
    const analysis = analysisWith({ name: "least", value: "0.9" })
    const found = imported(`${rollout({ canary: { analysis } })}---\n${errors({ [key]: condition })}`)
    if (expected) expect(found.yaml.metrics).toMatchObject({ list: { a: expected } })
    else
      expect([found.yaml.metrics, found.dropped]).toEqual([
        undefined,
        [expect.stringContaining("higher or lower")],
      ])
  })

  it("fills arguments into an address, and imports a template once for each set of them", () => {
    const host = { name: "host", value: "prom" }
    const steps = [
      ...[{ setWeight: 20 }, { pause: { duration: "1h30m" } }],
      ...["500", "500", "503"].map((value) => ({ analysis: analysisWith(host, { name: "code", value }) })),
    ]
    const template = errors({ successCondition: "result < 1" }, "http://{{args.host}}:9090")
    const { yaml, policy } = imported(`${rollout({ canary: { steps } })}---\n${template}`)
    expect(policy.regions[0]?.compare?.for).toBe(5_400_000)
    const { sources, list } = yaml.metrics as { sources: object; list: Record<string, { query: string }> }
    expect(sources).toEqual({ prometheus: { type: "prometheus", url: "http://prom:9090" } })
    expect(Object.values(list).map(({ query }) => query.slice(-11))).toEqual(['code="500"}', 'code="503"}'])
  })

  it("keeps blue-green, with an approval if promotion was manual", () => {
    const blueGreen = { activeService: "web", autoPromotionEnabled: false, scaleDownDelaySeconds: 60 }
    const found = imported(rollout({ blueGreen }))
    expect(found.policy.regions[0]).toMatchObject({ strategy: "blue-green", gate: {} })
    expect(found.dropped).toHaveLength(2)
  })
})

describe("a Canary of Flagger", () => {
  const canary = (analysis: object, spec: object = {}, others = target) => {
    const targetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "web" }
    const object = {
      apiVersion: "flagger.app/v1beta1",
      kind: "Canary",
      metadata: { name: "web", namespace: "shop" },
      spec: { targetRef, service: { port: 80, targetPort: 8080 }, analysis, ...spec },
    }
    return imported(`${stringify(object)}---\n${others}`)
  }

  it("keeps its weights, interval and ranges", () => {
    const metrics = [
      { name: "request-success-rate", thresholdRange: { min: 99.5 }, interval: "1m" },
      { name: "request-duration", thresholdRange: { max: 500 }, interval: "30s" },
    ]
    const found = canary({ interval: "2m", maxWeight: 50, stepWeight: 20, threshold: 5, metrics })
    expect(found.yaml).toMatchObject({
      regions: [{ listen: ":80", canary: ["20%", "40%", "50%", "100%"], compare: { for: "2m" } }],
      metrics: { list: { error_rate: { max: "0.5pp" }, latency_p99: { max: "500ms", critical: true } } },
    })
    expect(found.dropped).toEqual([expect.stringContaining("spec.analysis.threshold 5")])
    expect(canary({ stepWeights: [1, 5, 5, 80] }).policy.regions[0]?.weights).toEqual([0.01, 0.05, 0.8, 1])
  })

  it("is as large as the Deployment that serves, while Flagger keeps its target at zero", () => {
    const primary = web()
    primary.metadata.name = "web-primary"
    primary.spec.replicas = 7
    const { policy, changed } = canary({ stepWeight: 50 }, {}, `${target}---\n${stringify(primary)}`)
    expect(policy.regions[0]?.size).toBe(7)
    expect(changed).toEqual([])
  })

  it("keeps queries of its templates, with their variables", () => {
    const template = stringify({
      apiVersion: "flagger.app/v1beta1",
      kind: "MetricTemplate",
      metadata: { name: "lost", namespace: "flagger" },
      spec: {
        provider: { type: "prometheus", address: "http://prom:9090" },
        query:
          'sum(rate(lost{namespace="{{ namespace }}",pod=~"{{ target }}-.*",to="{{ variables.to }}"}[{{ interval }}]))',
      },
    })
    const templateRef = { name: "lost", namespace: "flagger" }
    const metric = {
      name: "404s",
      templateRef,
      thresholdRange: { max: 5 },
      interval: "3m",
      templateVariables: { to: "x" },
    }
    const using = (one: object) => canary({ stepWeight: 50, metrics: [one] }, {}, `${target}---\n${template}`)
    const { yaml } = using(metric)
    expect(using({ ...metric, thresholdRange: undefined, threshold: 5 }).yaml).toEqual(yaml)
    expect(using({ ...metric, thresholdRange: undefined }).dropped).toContainEqual(
      expect.stringContaining("higher or lower"),
    )
    expect(yaml.metrics).toEqual({
      sources: { prometheus: { type: "prometheus", url: "http://prom:9090" } },
      list: {
        "404s": {
          source: "prometheus",
          worse: "up",
          critical: true,
          max: 5,
          query: `sum(rate(lost{namespace="shop",pod="\${instance}",to="x"}[3m]))`,
        },
      },
    })
  })

  it("turns a manual gate into an approval, and reports the other hooks", () => {
    const webhooks = [
      { name: "gate", type: "confirm-rollout", url: "http://tester/gate" },
      { name: "load", url: "http://tester/", metadata: { cmd: "hey" } },
    ]
    const found = canary({ iterations: 10, interval: "30s", webhooks, alerts: [{ name: "chat" }] })
    expect(found.policy.regions[0]).toMatchObject({ strategy: "blue-green", bake: 300_000, gate: {} })
    expect(found.dropped.map((line) => line.replace(/:.*/, ""))).toEqual([
      "spec.analysis.webhooks[load] rollout",
      'spec.analysis.alerts [{"name"',
    ])
  })
})

describe("a file that cannot be imported", () => {
  const refusal = (text: string, options: ImportOptions = {}) => {
    try {
      imported(text, options)
    } catch (error) {
      return (error as Error).message
    }
    return "accepted"
  }

  it("is refused with its field, the value and a remedy", () => {
    expect(refusal("")).toContain("it is empty")
    expect(refusal("a: [")).toContain("neither YAML nor JSON")
    expect(refusal("just text")).toContain("not a Kubernetes object")
    expect(refusal("kind: Deployment\napiVersion: apps/v1\n")).toContain("metadata")
    expect(refusal("kind: Service\napiVersion: v1\nmetadata: { name: web }\n")).toContain(
      "it contains Service, but only",
    )
    const other = stringify({ ...web(), metadata: { name: "admin" } })
    expect(refusal(`${stringify(web())}---\n${other}`)).toContain("choose one with --workload deployment/web")
    const workload = { kind: "Deployment", name: "admin" } as const
    expect(imported(`${stringify(web())}---\n${other}`, { workload }).policy.app).toBe("admin")
    const text = parse(stringify(web()))
    text.spec.replicas = "three"
    expect(refusal(stringify(text))).toBe('spec.replicas must be integer, not "three": correct it')
    const map = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\ndata: { word: 7 }\n"
    const env = [{ name: "WORD", valueFrom: { configMapKeyRef: { name: "a", key: "word" } } }]
    const withEnv = web()
    container({ env })(withEnv)
    expect(refusal(`${stringify(withEnv)}---\n${map}`)).toBe(
      "the ConfigMap a is not as expected: data.word must be string; correct it",
    )
    text.spec.replicas = 1
    text.spec.template.spec.containers[0].resources = { limits: { memory: "lots" } }
    expect(refusal(stringify(text))).toMatch(
      /^spec\.template\.spec\.containers\[web\]\.resources\.limits\.memory .*not "lots"/,
    )
  })
})
