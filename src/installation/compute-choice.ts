import { resolve } from "node:path"
import { exit, Stop } from "../lib/exit.ts"
import { awsRegionPattern } from "../ports/aws-settings.ts"
import type { JobPriority } from "../ports/sandbox.ts"
import { executable } from "./executable.ts"

/** How instances run on a server, which also decides whether an artifact is a folder or an image. */
export type ComputeChoice =
  /** Applications with `build.dockerfile` run as containers. Without `socket`, the agent looks for an engine. */
  | {
      readonly kind: "process"
      readonly socket?: string | undefined
      readonly registry?: RegistryChoice | undefined
    }
  /** `socket`: the API of a Docker or Podman; only the agent uses it. */
  | { readonly kind: "docker"; readonly socket: string; readonly registry?: RegistryChoice | undefined }
  /** Pods fetch images from the registry. */
  | {
      readonly kind: "kubernetes"
      /** The engine that builds images; `none` where CI builds them all. */
      readonly socket: string
      readonly registry: RegistryChoice
      /** Absent: the service account of the pod that the agent runs in, else ~/.kube/config. */
      readonly kubeconfig?: string | undefined
      readonly namespace?: string | undefined
      readonly gateway?: GatewayChoice | undefined
      /** Whether commits may choose fields of their pods (`run.pod`). */
      readonly podFields?: boolean | undefined
    }
  /** `owner`: the tag of this installation's resources; absent: the agent's key. */
  | {
      readonly kind: "aws"
      readonly regions: readonly string[]
      readonly owner?: string | undefined
      readonly pollSeconds: number
    }
  /** `driver`: the absolute path of an executable that starts and ends the instances. */
  | { readonly kind: "script"; readonly driver: string }

/** The value of `--engine` for an agent that builds no images. */
export const noEngine = "none"

const defaultEngine = "/var/run/docker.sock"

/** A Gateway of the cluster, as `namespace/name` or `namespace/name/listener`, and its page of metrics. */
export type GatewayChoice = { readonly gateway: string; readonly metrics: string }

/** The registry for images that are built here; `login`: a file with user:password. */
export type RegistryChoice = { readonly repository: string; readonly login?: string | undefined }

export type ComputeFlags = {
  readonly compute: string
  readonly engine?: string
  readonly driver?: string
  readonly registry?: string
  readonly registryLogin?: string
  readonly kubeconfig?: string
  readonly namespace?: string
  readonly gateway?: string
  readonly gatewayMetrics?: string
  readonly podFields?: boolean
  readonly awsRegions?: string
  readonly awsOwner?: string
  readonly awsPoll?: string
  readonly mostInstances?: string
  readonly jobSlots?: string
  readonly jobPriority?: string
}

/** The limits of one server, for all applications together; undefined: the default. */
export type AgentLimits = {
  readonly mostInstances: number | undefined
  readonly jobSlots: number | undefined
  readonly jobPriority: JobPriority | undefined
}

export const agentLimitsOf = ({ mostInstances, jobSlots, jobPriority }: ComputeFlags): AgentLimits => ({
  mostInstances: countOf("--max-instances", mostInstances),
  jobSlots: countOf("--job-slots", jobSlots),
  jobPriority: priorityOf(jobPriority),
})

/** The flags that give an agent these limits. */
export const agentLimitFlags = ({
  mostInstances,
  jobSlots,
  jobPriority,
}: Partial<AgentLimits>): readonly string[] => [
  ...(mostInstances === undefined ? [] : ["--most-instances", String(mostInstances)]),
  ...(jobSlots === undefined ? [] : ["--job-slots", String(jobSlots)]),
  ...(jobPriority === undefined ? [] : ["--job-priority", jobPriority]),
]

function priorityOf(text: string | undefined): JobPriority | undefined {
  if (text === undefined || text === "low" || text === "normal") return text
  throw new Stop(exit.usage, `--job-priority must be low or normal, not "${text}"`)
}

function countOf(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const limit = Number(text)
  if (!Number.isInteger(limit) || limit < 1)
    throw new Stop(exit.usage, `${flag} must be a whole number above 0, not "${text}"`)
  return limit
}

/** The choice that the flags of `serve` and `agent` describe. */
export function computeOf(flags: ComputeFlags): ComputeChoice {
  const { compute: kind, engine: socket = defaultEngine, driver } = flags
  const registry = registryOf(flags)
  if (driver !== undefined && kind !== "script")
    throw new Stop(exit.usage, `--driver ${driver} requires --compute script, not ${kind}`)
  const { awsRegions, awsOwner, awsPoll } = flags
  for (const [flag, value] of Object.entries({ regions: awsRegions, owner: awsOwner, poll: awsPoll }))
    if (value !== undefined && kind !== "aws")
      throw new Stop(exit.usage, `--aws-${flag} ${value} requires --compute aws, not ${kind}`)
  if (kind === "kubernetes") {
    if (registry === undefined)
      throw new Stop(
        exit.usage,
        "--compute kubernetes needs --registry REPOSITORY, from which the nodes pull images",
      )
    const { kubeconfig, namespace, podFields } = flags
    const gateway = gatewayOf(flags)
    const cluster = { kubeconfig: kubeconfig && resolve(kubeconfig), namespace, gateway, podFields }
    return { kind, socket, registry, ...cluster }
  }
  if (flags.podFields) throw new Stop(exit.usage, `--pod-fields requires --compute kubernetes, not ${kind}`)
  const { kubeconfig, namespace, gateway, gatewayMetrics } = flags
  for (const [flag, value] of Object.entries({
    kubeconfig,
    namespace,
    gateway,
    "gateway-metrics": gatewayMetrics,
  }))
    if (value !== undefined)
      throw new Stop(exit.usage, `--${flag} ${value} requires --compute kubernetes, not ${kind}`)
  if (kind === "process") return { kind, socket: flags.engine, registry }
  if (kind === "aws") return awsOf(flags)
  if (kind === "docker" && socket === noEngine)
    throw new Stop(
      exit.usage,
      "--engine none requires --compute kubernetes or process; local containers need a container engine",
    )
  if (kind === "docker") return { kind, socket, registry }
  if (kind !== "script")
    throw new Stop(exit.usage, `--compute must be process, docker, kubernetes, aws or script, not "${kind}"`)
  if (driver === undefined)
    throw new Stop(exit.usage, "--compute script needs --driver FILE: an executable that runs instances")
  return { kind, driver: executable(driver) }
}

function awsOf({ awsRegions = "", awsOwner: owner, awsPoll = "5" }: ComputeFlags): ComputeChoice {
  const regions = [...new Set(awsRegions.split(",").map((name) => name.trim()))]
  if (!regions.every((name) => new RegExp(`^${awsRegionPattern}$`).test(name)))
    throw new Stop(
      exit.usage,
      `--compute aws needs --aws-regions with the AWS Regions to manage, such as eu-west-1,us-east-1${awsRegions && `, not "${awsRegions}"`}`,
    )
  if (owner !== undefined && !/^[a-z0-9][a-z0-9-]{0,39}$/.test(owner))
    throw new Stop(exit.usage, `--aws-owner must be up to 40 lowercase letters, digits and -, not "${owner}"`)
  const pollSeconds = Number(awsPoll)
  if (!(pollSeconds >= 0.1 && pollSeconds <= 60))
    throw new Stop(exit.usage, `--aws-poll must be a number of seconds from 0.1 to 60, not "${awsPoll}"`)
  return { kind: "aws", regions, owner, pollSeconds }
}

function gatewayOf({ gateway, gatewayMetrics: metrics }: ComputeFlags): GatewayChoice | undefined {
  if (gateway === undefined && metrics === undefined) return undefined
  if (gateway === undefined) throw new Stop(exit.usage, `--gateway-metrics ${metrics} requires --gateway`)
  if (!/^[a-z0-9-]+(\/[a-z0-9.-]+){1,2}$/.test(gateway))
    throw new Stop(
      exit.usage,
      `--gateway must be a Gateway with its namespace, such as traefik/web, not "${gateway}"`,
    )
  if (!/^https?:$/.test(URL.parse(metrics ?? "")?.protocol ?? ""))
    throw new Stop(
      exit.usage,
      `--gateway needs --gateway-metrics URL to analyze releases, such as http://traefik-metrics.traefik:8080/metrics${metrics === undefined ? "" : `, not "${metrics}"`}`,
    )
  return { gateway, metrics: metrics ?? "" }
}

function registryOf({ compute, registry, registryLogin }: ComputeFlags): RegistryChoice | undefined {
  if (registry === undefined) {
    if (registryLogin === undefined) return undefined
    throw new Stop(exit.usage, `--registry-login ${registryLogin} requires --registry`)
  }
  if (!["process", "docker", "kubernetes"].includes(compute))
    throw new Stop(
      exit.usage,
      `--registry ${registry} requires --compute process, docker or kubernetes, not ${compute}`,
    )
  // Engines take a first part without a dot or a port for a folder on Docker Hub, not for a host.
  if (
    !/^(localhost|[a-zA-Z0-9-]+(\.[a-zA-Z0-9-]+)+|[a-zA-Z0-9.-]+:\d{1,5})(\/[a-z0-9]+([._-]+[a-z0-9]+)*)+$/.test(
      registry,
    )
  )
    throw new Stop(
      exit.usage,
      `--registry must be a host and a path, such as registry.example.com:5000/team/images, not "${registry}"`,
    )
  return { repository: registry, login: registryLogin && resolve(registryLogin) }
}

/** The choice as flags for an agent's command line. */
export function computeFlags(choice: ComputeChoice | undefined): readonly string[] {
  if (choice?.kind === "process" || choice?.kind === "docker" || choice?.kind === "kubernetes") {
    const { repository, login } = choice.registry ?? {}
    const { kubeconfig, namespace, gateway, podFields } = choice.kind === "kubernetes" ? choice : {}
    return [
      ...(choice.kind === "process" ? [] : ["--compute", choice.kind]),
      ...(choice.socket === undefined ? [] : ["--engine", choice.socket]),
      ...(kubeconfig === undefined ? [] : ["--kubeconfig", kubeconfig]),
      ...(namespace === undefined ? [] : ["--namespace", namespace]),
      ...(gateway === undefined ? [] : ["--gateway", gateway.gateway, "--gateway-metrics", gateway.metrics]),
      ...(podFields ? ["--pod-fields"] : []),
      ...(repository === undefined ? [] : ["--registry", repository]),
      ...(login === undefined ? [] : ["--registry-login", login]),
    ]
  }
  if (choice?.kind === "aws")
    return [
      ...[
        "--compute",
        "aws",
        "--aws-regions",
        choice.regions.join(),
        "--aws-poll",
        String(choice.pollSeconds),
      ],
      ...(choice.owner === undefined ? [] : ["--aws-owner", choice.owner]),
    ]
  if (choice?.kind === "script") return ["--compute", "script", "--driver", choice.driver]
  return []
}
