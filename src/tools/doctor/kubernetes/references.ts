import { Type } from "typebox"
import { Value } from "typebox/value"
import type { Diagnosis } from "../diagnosis.ts"
import type { CheckedPool } from "./admission.ts"
import { Anything, type Inspector, type Outcome, unchecked } from "./inspector.ts"
import type { KubernetesChoice } from "./planned-pools.ts"
import { type Reference, referencesIn } from "./pod-references.ts"

const Data = Type.Optional(Type.Record(Type.String(), Type.Unknown()))
const Keyed = Type.Object({ data: Data, binaryData: Data })
const Account = Type.Object({ serviceAccountName: Type.String() })
const PullSecrets = Type.Object({
  imagePullSecrets: Type.Array(Type.Object({ name: Type.String() }), { minItems: 1 }),
})

/** `unreadable`: the object exists, but its keys are not known. */
type Content = "missing" | "unreadable" | readonly string[]

const about = "references"

/** Checks the Secrets, ConfigMaps, claims and service accounts that the pods refer to. */
export async function referenceFindings(
  cluster: Inspector,
  pools: readonly CheckedPool[],
  choice: KubernetesChoice,
): Promise<readonly Diagnosis[]> {
  // The pools of an application differ in nothing that is checked here.
  const apps = [...new Map(pools.map((pool) => [pool.app, pool])).values()]
  const findings = apps.flatMap((pool) => [
    ...referencesOf(pool).map((reference) => check(cluster, reference, pool.app)),
    pullSecretFindings(cluster, pool, choice),
  ])
  return (await Promise.all(findings)).flat()
}

function referencesOf({ replicaSet, admitted }: CheckedPool): readonly Reference[] {
  const { spec } = replicaSet.spec.template
  // The cluster admits a pod only if its service account exists.
  if (admitted || !Value.Check(Account, spec)) return referencesIn(spec)
  return [{ kind: "ServiceAccount", name: spec.serviceAccountName, keys: [] }, ...referencesIn(spec)]
}

async function check(cluster: Inspector, reference: Reference, app: string): Promise<readonly Diagnosis[]> {
  const subject = `the ${reference.kind} ${reference.name}`
  const found = await contentOf(cluster, reference)
  if (!found.ok) return [unchecked(about, subject, found)]
  const content = found.value
  const problem = (cause: string, fix: string): readonly Diagnosis[] => [
    {
      about,
      state: "problem",
      says: `the pods of ${app} cannot start, because ${subject} ${cause}`,
      next: `${fix}, or correct run.pod`,
    },
  ]
  if (content === "missing")
    return problem("does not exist", `create it in the namespace ${cluster.namespace}`)
  if (content === "unreadable" && reference.keys.length > 0)
    return [{ about, state: "unknown", says: `${subject} exists, but this account may not read its keys` }]
  const lacking = reference.keys.filter((key) => !content.includes(key))
  if (lacking.length > 0) return problem(`has no key ${lacking.join(", ")}`, "add the key")
  return [{ about, state: "well", says: `${subject} exists` }]
}

/** A missing pull secret stops a pod only if the registry needs credentials that the nodes lack. */
async function pullSecretFindings(
  cluster: Inspector,
  { app, admitted }: CheckedPool,
  { registry }: KubernetesChoice,
): Promise<readonly Diagnosis[]> {
  if (!admitted) return []
  const next = `create a docker-registry Secret for ${registry.repository}, and list it in imagePullSecrets of the pods' service account`
  if (!Value.Check(PullSecrets, admitted)) {
    const says = `the pods of ${app} have no pull secret, so the nodes need their own credentials for the registry`
    return registry.login === undefined ? [] : [{ about, state: "note", says, next }]
  }
  const secrets = await Promise.all(
    admitted.imagePullSecrets.map(async ({ name }) => ({
      name,
      found: await contentOf(cluster, { kind: "Secret", name, keys: [] }),
    })),
  )
  const isFatal =
    registry.login !== undefined && secrets.every(({ found }) => found.ok && found.value === "missing")
  return secrets.map(({ name, found }): Diagnosis => {
    const subject = `the pull secret ${name}`
    if (!found.ok) return unchecked(about, subject, found)
    if (found.value !== "missing") return { about, state: "well", says: `${subject} exists` }
    return { about, state: isFatal ? "problem" : "note", says: `${subject} does not exist`, next }
  })
}

async function contentOf(cluster: Inspector, { kind, name }: Reference): Promise<Outcome<Content>> {
  const found = await cluster.get(`${kind.toLowerCase()}s/${encodeURIComponent(name)}`, Keyed)
  if (found.ok) return { ok: true, value: Object.keys({ ...found.value.data, ...found.value.binaryData }) }
  if (found.status === 404) return { ok: true, value: "missing" }
  if (kind !== "Secret") return found
  // The agent may create Secrets but not read them. A dry run conflicts with one that exists.
  const created = await cluster.dryRun("secrets", { metadata: { name } }, Anything)
  if (created.ok) return { ok: true, value: "missing" }
  return created.status === 409 ? { ok: true, value: "unreadable" } : found
}
