import {
  applicationContainer,
  ownContainerFields,
  ownPodFields,
  type PodFields,
} from "../../../ports/pod-fields.ts"

type Entry = { readonly name: string }
type Container = NonNullable<PodFields["containers"]>[number]
type Amounts = Readonly<Record<string, unknown>>

/** The parts of an instance's own pod that are combined with `run.pod`. */
type OwnPod = {
  readonly securityContext: object
  readonly automountServiceAccountToken: boolean
  readonly tolerations: readonly object[]
  readonly volumes: readonly Entry[]
  readonly initContainers?: readonly Pick<OwnContainer, "volumeMounts">[]
}
type OwnContainer = {
  readonly image: string
  readonly env: readonly Entry[]
  readonly ports: readonly (Entry & { readonly containerPort: number })[]
  readonly resources: { readonly limits: Amounts; readonly requests: Amounts }
  readonly securityContext: object
  readonly lifecycle: object
  readonly volumeMounts: readonly (Entry & { readonly mountPath: string })[]
}

/**
 * Lays the pod of an instance over the fields of `run.pod`. `named`: resources that immunity.yaml names itself.
 * A container without an image gets that of the release.
 */
export function laidOver(
  own: OwnPod,
  ownApp: OwnContainer,
  fields: PodFields,
  named: readonly string[],
): object {
  const { securityContext: user, automountServiceAccountToken, ...rest } = own
  const { containers = [], initContainers = [], ...pod } = without(fields, ownPodFields)
  const app = containers.find(({ name }) => name === applicationContainer)
  const isMounted = (app?.volumeMounts ?? []).some(({ mountPath }) => /^\/tmp\/*$/.test(mountPath))
  const isOwn = ({ name }: Entry) => !(isMounted && name === "tmp")
  const withImage = (container: Container): Container => ({ image: ownApp.image, ...container })
  const securityContext = app?.securityContext ?? {
    ...(pod.securityContext ? {} : user),
    ...ownApp.securityContext,
  }
  const ownInit = (own.initContainers ?? []).map((container) => ({
    ...container,
    securityContext,
    volumeMounts: container.volumeMounts.map(renamed),
  }))
  return {
    // An account is named to be used.
    ...(pod.serviceAccountName === undefined ? { automountServiceAccountToken } : {}),
    ...rest,
    ...pod,
    tolerations: [...(pod.tolerations ?? []), ...own.tolerations],
    initContainers: [...ownInit, ...initContainers.map(withImage)],
    containers: [
      {
        ...containerOver(ownApp, app ?? {}, named),
        securityContext,
        volumeMounts: [...(app?.volumeMounts ?? []), ...ownApp.volumeMounts.filter(isOwn).map(renamed)],
      },
      ...containers.filter((container) => container !== app).map(withImage),
    ],
    volumes: [...(pod.volumes ?? []), ...own.volumes.filter(isOwn).map(renamed)],
  }
}

function containerOver(own: OwnContainer, app: Partial<Container>, named: readonly string[]): object {
  const { env = [], ports = [], lifecycle, resources, ...container } = without(app, ownContainerFields)
  return {
    ...container,
    ...own,
    // Kubernetes fills $(NAME) with variables that stand before it.
    env: [...own.env, ...env.filter(({ name }) => !own.env.some((one) => one.name === name))],
    ports: [
      ...own.ports,
      ...ports.filter(
        ({ name, containerPort }) =>
          !own.ports.some((one) => one.name === name || one.containerPort === containerPort),
      ),
    ],
    lifecycle: { ...lifecycle, ...own.lifecycle },
    resources: resourcesOver(own.resources, resources, named),
  }
}

/** Of each resource either both amounts are ours or neither, as a request may not be above its limit. */
function resourcesOver(
  own: OwnContainer["resources"],
  { limits = {}, requests = {}, ...more }: NonNullable<Container["resources"]> = {},
  named: readonly string[],
): object {
  const isOurs = (kind: string) => named.includes(kind) || !(kind in limits || kind in requests)
  const over = (theirs: Amounts, ours: Amounts) => ({
    ...Object.fromEntries(Object.entries(theirs).filter(([kind]) => !named.includes(kind))),
    ...Object.fromEntries(Object.entries(ours).filter(([kind]) => isOurs(kind))),
  })
  return { ...more, limits: over(limits, own.limits), requests: over(requests, own.requests) }
}

/** Volumes of `run.pod` may be called tmp or configuration as well. */
const renamed = <T extends Entry>(entry: T): T => ({ ...entry, name: `immunity-${entry.name}` })

const without = <T extends object>(fields: T, names: object): T =>
  Object.fromEntries(Object.entries(fields).filter(([name]) => !(name in names))) as T
