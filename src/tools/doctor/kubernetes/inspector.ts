import { type Static, type TSchema, Type } from "typebox"
import { errorText } from "../../../lib/error-text.ts"
import { type ClusterApi, ClusterRefused, type ClusterRequest } from "../../../ports/cluster-api.ts"
import { isAllowed, type Permission } from "../../../providers/compute/kubernetes/permissions.ts"
import { readAs } from "../../../providers/compute/kubernetes/read-as.ts"
import type { Diagnosis } from "../diagnosis.ts"

/** `status` is that of the API server's refusal, and undefined for any other failure. */
export type Failure = { readonly ok: false; readonly status: number | undefined; readonly message: string }
export type Outcome<T> = { readonly ok: true; readonly value: T } | Failure

export const Labels = Type.Record(Type.String(), Type.String())
export const Anything = Type.Unknown()

const timeoutMs = 10_000

/** The requests that change nothing in a cluster. None of them rejects. */
export class Inspector {
  readonly namespace: string
  readonly #api: ClusterApi

  constructor(api: ClusterApi) {
    this.#api = api
    this.namespace = api.namespace
  }

  get<S extends TSchema>(path: string, schema: S): Promise<Outcome<Static<S>>> {
    return this.#send({ method: "GET", path }, schema)
  }

  async list<S extends TSchema>(path: string, item: S): Promise<Outcome<readonly Static<S>[]>> {
    const found = await this.get(path, Type.Object({ items: Type.Array(item) }))
    return found.ok ? { ok: true, value: found.value.items as readonly Static<S>[] } : found
  }

  /** The object as the API server would store it, after validation and admission. */
  dryRun<S extends TSchema>(path: string, body: object, schema: S): Promise<Outcome<Static<S>>> {
    return this.#send({ method: "POST", path, query: { dryRun: "All" }, body }, schema)
  }

  may(permission: Permission, namespace: string = this.namespace): Promise<Outcome<boolean>> {
    return attempt((signal) => isAllowed(this.#api, namespace, permission, signal))
  }

  #send<S extends TSchema>(request: Omit<ClusterRequest, "signal">, schema: S): Promise<Outcome<Static<S>>> {
    return attempt(async (signal) =>
      readAs(schema, await this.#api.call({ ...request, signal }), request.path),
    )
  }
}

async function attempt<T>(act: (signal: AbortSignal) => Promise<T>): Promise<Outcome<T>> {
  try {
    return { ok: true, value: await act(AbortSignal.timeout(timeoutMs)) }
  } catch (error) {
    return {
      ok: false,
      status: error instanceof ClusterRefused ? error.status : undefined,
      message: errorText(error),
    }
  }
}

/** The finding for a check that could not be made. */
export const unchecked = (about: string, subject: string, { status, message }: Failure): Diagnosis =>
  status === 403
    ? {
        about,
        state: "unknown",
        says: `cannot check ${subject} with the permissions of this account`,
        next: "run doctor once with an administrator's --kubeconfig",
      }
    : { about, state: "unknown", says: `cannot check ${subject}: ${message}` }
