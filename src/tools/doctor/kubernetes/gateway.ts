import { Type } from "typebox"
import type { Policy } from "../../../core/model/policy.ts"
import type { Diagnosis } from "../diagnosis.ts"
import { Anything, type Inspector, Labels, unchecked } from "./inspector.ts"
import { allowsNamespace, Listener, servesHost, takesHttpRoutes } from "./listeners.ts"
import { type KubernetesChoice, regionsHere } from "./planned-pools.ts"

const Gateway = Type.Object({
  spec: Type.Object({ gatewayClassName: Type.String(), listeners: Type.Array(Listener) }),
})
const GatewayClass = Type.Object({ spec: Type.Object({ controllerName: Type.String() }) })
const Namespace = Type.Object({ metadata: Type.Object({ labels: Labels }) })

const about = "gateway"
const api = "/apis/gateway.networking.k8s.io/v1"

const problem = (says: string, next: string): Diagnosis => ({ about, state: "problem", says, next })

/** Checks that the Gateway would accept the HTTPRoutes of these policies. */
export async function gatewayFindings(
  cluster: Inspector,
  { gateway }: KubernetesChoice,
  policies: readonly Policy[],
): Promise<readonly Diagnosis[]> {
  const routed = policies.filter(({ router }) => router === "gateway")
  const hosts = routed.flatMap(regionsHere).flatMap((region) => region.hosts ?? [])
  if (!gateway)
    return hosts.length === 0
      ? []
      : [
          problem(
            `router: gateway cannot serve ${hosts.join(", ")}, because this server has no Gateway`,
            "start it with --gateway NAMESPACE/NAME and --gateway-metrics",
          ),
        ]
  const served = await cluster.get(api, Anything)
  if (!served.ok && served.status === 404)
    return [
      problem(
        "the cluster does not serve version v1 of the Gateway API",
        "install its CustomResourceDefinitions and a Gateway controller",
      ),
    ]
  const [namespace, name] = gateway.gateway.split("/")
  const subject = `the Gateway ${namespace}/${name}`
  const found = await cluster.get(`${api}/namespaces/${namespace}/gateways/${name}`, Gateway)
  if (!found.ok)
    return [
      found.status === 404
        ? problem(`${subject} does not exist`, "create it, or correct --gateway")
        : unchecked(about, subject, found),
    ]
  const { listeners, gatewayClassName } = found.value.spec
  return [
    await listenerFinding(cluster, gateway.gateway, listeners, hosts),
    ...(await classFindings(cluster, gatewayClassName)),
  ]
}

async function listenerFinding(
  cluster: Inspector,
  gateway: string,
  listeners: readonly Listener[],
  hosts: readonly string[],
): Promise<Diagnosis> {
  const [namespace, name, section] = gateway.split("/")
  const subject = `the Gateway ${namespace}/${name}`
  const usable = listeners.filter(
    (listener) => (section ?? listener.name) === listener.name && takesHttpRoutes(listener),
  )
  if (usable.length === 0)
    return problem(
      `${subject} has no listener ${section === undefined ? "" : `${section} `}for HTTPRoutes`,
      "add an HTTP or HTTPS listener, or correct --gateway",
    )
  const own = await cluster.get(`/api/v1/namespaces/${cluster.namespace}`, Namespace)
  const allows = (listener: Listener): boolean | undefined =>
    allowsNamespace(listener, namespace === cluster.namespace, own.ok ? own.value.metadata.labels : undefined)
  const open = usable.filter((listener) => allows(listener) !== false)
  const routes = `routes from the namespace ${cluster.namespace}`
  if (open.length === 0)
    return problem(
      `${subject} accepts no ${routes}`,
      "allow the namespace in allowedRoutes.namespaces of its listener",
    )
  const unserved = hosts.filter((host) => !open.some((listener) => servesHost(listener, host)))
  if (unserved.length > 0)
    return problem(
      `${subject} has no listener for ${unserved.join(", ")} that accepts ${routes}`,
      "add a listener with that hostname, or correct host in immunity.yaml",
    )
  if (!own.ok && open.some((listener) => allows(listener) === undefined))
    return unchecked(about, `whether ${subject} accepts ${routes}`, own)
  return { about, state: "well", says: `${subject} accepts ${routes}` }
}

async function classFindings(cluster: Inspector, name: string): Promise<readonly Diagnosis[]> {
  const found = await cluster.get(`${api}/gatewayclasses/${name}`, GatewayClass)
  const subject = `the GatewayClass ${name}`
  if (!found.ok)
    return [
      found.status === 404
        ? problem(
            `${subject} does not exist`,
            "install its controller, or correct gatewayClassName of the Gateway",
          )
        : unchecked(about, subject, found),
    ]
  if (found.value.spec.controllerName !== "gateway.k8s.aws/alb") return []
  return [
    {
      about,
      state: "note",
      says: "the AWS Load Balancer Controller needs the target type ip, because Immunity's Services have no node ports",
      next: "set targetType: ip in the Gateway's default TargetGroupConfiguration, or start the controller with --default-target-type=ip",
    },
  ]
}
