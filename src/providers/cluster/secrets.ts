import { Type } from "typebox"
import { Value } from "typebox/value"
import { type ClusterApi, ClusterRefused } from "../../ports/cluster-api.ts"

export type SecretData = Readonly<Record<string, Buffer>>

/** The Secrets of a namespace, by name. */
export type ClusterSecrets = {
  /** Undefined if the Secret does not exist. */
  readonly read: (name: string, signal: AbortSignal) => Promise<SecretData | undefined>
  readonly write: (name: string, data: SecretData, signal: AbortSignal) => Promise<void>
  /** Leaves an existing Secret unchanged; returns whether it created one. */
  readonly create: (name: string, data: SecretData, signal: AbortSignal) => Promise<boolean>
}

const Secret = Type.Object({ data: Type.Optional(Type.Record(Type.String(), Type.String())) })

export function clusterSecrets(api: ClusterApi): ClusterSecrets {
  return {
    async read(name, signal) {
      const found = await api.call({ method: "GET", path: `secrets/${name}`, signal }).catch(unless(404))
      if (found === undefined) return undefined
      const entries = Object.entries(Value.Parse(Secret, found).data ?? {})
      return Object.fromEntries(entries.map(([key, value]) => [key, Buffer.from(value, "base64")]))
    },
    async write(name, data, signal) {
      await api.call({ method: "APPLY", path: `secrets/${name}`, body: secretOf(name, data), signal })
    },
    async create(name, data, signal) {
      const body = secretOf(name, data)
      return (
        (await api.call({ method: "POST", path: "secrets", body, signal }).catch(unless(409))) !== undefined
      )
    },
  }
}

const secretOf = (name: string, data: SecretData): object => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name, labels: { "app.kubernetes.io/part-of": "immunity" } },
  data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, value.toString("base64")])),
})

const unless =
  (status: number) =>
  (error: unknown): undefined => {
    if (error instanceof ClusterRefused && error.status === status) return undefined
    throw error
  }
