import { readFileSync } from "node:fs"
import { Agent, request } from "node:https"
import { text as textOf } from "node:stream/consumers"
import { parseAllDocuments } from "yaml"
import { openAccess } from "../../src/providers/compute/kubernetes/access.ts"
import type { RealCluster } from "../support/kubernetes.ts"

type Rule = {
  readonly apiGroups: readonly string[]
  readonly resources: readonly string[]
  readonly verbs: readonly string[]
}
type Resource = { readonly name: string; readonly namespaced: boolean; readonly verbs: readonly string[] }
type AccessRequest = { readonly group: string; readonly resource: string; readonly verb: string }

const named = ({ group, resource, verb }: AccessRequest): string =>
  `${verb} ${resource}${group ? `.${group}` : ""}`

/** The rights that a manifest in deploy/kubernetes gives to the agent. */
export function granted(manifest = "namespace.yaml"): ReadonlySet<string> {
  const objects = parseAllDocuments(readFileSync(`deploy/kubernetes/${manifest}`, "utf8"))
  const roles = objects.map((document) => document.toJS() as { kind: string; rules?: readonly Rule[] })
  const rules = roles.flatMap(({ rules = [] }) => rules)
  return new Set(
    rules.flatMap(({ apiGroups, resources, verbs }) =>
      apiGroups.flatMap((group) =>
        resources.flatMap((resource) => verbs.map((verb) => named({ group, resource, verb }))),
      ),
    ),
  )
}

/** Throws unless the agent of a namespace has used each of its rights, by the audit log of the API server. */
export function checkUsedRights(cluster: RealCluster, namespace: string): number {
  const unused = new Set(granted())
  const account = `system:serviceaccount:${namespace}:immunity`
  const { size } = unused
  for (const line of readFileSync(cluster.auditLog, "utf8").split("\n")) {
    if (!line.includes(account)) continue
    const { verb, objectRef, responseStatus } = JSON.parse(line) as AuditEvent
    if (!objectRef || (responseStatus?.code ?? 500) >= 300) continue
    const { apiGroup: group = "", resource, subresource } = objectRef
    // An apply that creates its object needs both permissions.
    if (responseStatus?.code === 201)
      unused.delete(named({ group, resource, verb: subresource ? verb : "create" }))
    unused.delete(named({ group, resource: subresource ? `${resource}/${subresource}` : resource, verb }))
  }
  if (unused.size > 0) throw new Error(`the agent never used its right to ${[...unused].join(", ")}`)
  return size
}

type AuditEvent = {
  readonly verb: string
  readonly objectRef?: {
    readonly apiGroup?: string
    readonly resource: string
    readonly subresource?: string
  }
  readonly responseStatus?: { readonly code?: number }
}

/** Every account may ask what it may do. */
const everybody = /^create (selfsubject\w*reviews)\./
const allVerbs = ["get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"]

/**
 * Asks the API server for each verb on each of its resources, with the agent's own account, in its namespace and
 * in all. Throws when more or less is allowed than was granted; returns how many verbs are refused.
 */
export async function checkRefusedRights(kubeconfig: string): Promise<number> {
  const access = await openAccess({ kubeconfig })
  const token = access.config().getCurrentUser()?.token
  const connections = new Agent({ keepAlive: true, maxSockets: 8, rejectUnauthorized: false })
  const send = async <T>(method: string, path: string, body?: object): Promise<{ code: number; body: T }> =>
    new Promise((resolve, reject) => {
      const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
      const outgoing = request(
        `${access.server}${path}`,
        { method, headers, agent: connections },
        (response) =>
          textOf(response).then(
            (text) => resolve({ code: response.statusCode ?? 0, body: JSON.parse(text) }),
            reject,
          ),
      )
      outgoing.on("error", reject).end(body && JSON.stringify(body))
    })
  const mayDo = async (
    { group, resource: name, verb }: AccessRequest,
    namespace: string,
  ): Promise<boolean> => {
    const [resource, subresource] = name.split("/")
    const resourceAttributes = { namespace, verb, group, resource, subresource }
    const review = { apiVersion: "authorization.k8s.io/v1", kind: "SelfSubjectAccessReview" }
    const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
    type Reply = { readonly status: { readonly allowed: boolean } }
    const { body } = await send<Reply>("POST", path, { ...review, spec: { resourceAttributes } })
    return body.status.allowed
  }
  try {
    const { body } = await send<{ groups: { preferredVersion: { groupVersion: string } }[] }>("GET", "/apis")
    const versions = ["v1", ...body.groups.map(({ preferredVersion }) => preferredVersion.groupVersion)]
    const all: AccessRequest[] = []
    for (const version of versions) {
      const path = version === "v1" ? "/api/v1" : `/apis/${version}`
      const { body } = await send<{ resources: readonly Resource[] }>("GET", path)
      const group = version.includes("/") ? (version.split("/")[0] ?? "") : ""
      for (const { name: resource } of body.resources)
        for (const verb of allVerbs) all.push({ group, resource, verb })
    }
    const [expected, wrong] = [granted(), [] as string[]]
    let refused = 0
    const check = async (request: AccessRequest): Promise<void> => {
      const name = named(request)
      if (everybody.test(name)) return
      const [own, everywhere] = [await mayDo(request, access.namespace), await mayDo(request, "")]
      if (own !== expected.has(name) || everywhere !== (own && request.resource === "nodes")) wrong.push(name)
      if (!own) refused++
    }
    while (all.length > 0) await Promise.all(all.splice(0, 8).map(check))
    if (wrong.length > 0)
      throw new Error(`the agent's rights are not those of the manifest: ${wrong.join(", ")}`)
    const own = `/api/v1/namespaces/${access.namespace}`
    for (const path of [`${own}/secrets`, `${own}/configmaps`, "/api/v1/namespaces/default/pods"]) {
      const { code } = await send("GET", path)
      if (code !== 403) throw new Error(`GET ${path} answers ${code} to the agent's account, not 403`)
    }
    return refused
  } finally {
    connections.destroy()
  }
}
