/** `httpStatus`: the status that the call counts as. `feature`: its name in the counts by endpoint. */
export type GrpcStatus = { readonly name: string; readonly httpStatus: number; readonly feature: string }

/** In the order of their codes. An unimplemented method counts like a missing page. */
const httpStatuses = {
  OK: 200,
  CANCELLED: 499,
  UNKNOWN: 500,
  INVALID_ARGUMENT: 400,
  DEADLINE_EXCEEDED: 504,
  NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  PERMISSION_DENIED: 403,
  RESOURCE_EXHAUSTED: 429,
  FAILED_PRECONDITION: 400,
  ABORTED: 409,
  OUT_OF_RANGE: 400,
  UNIMPLEMENTED: 404,
  INTERNAL: 500,
  UNAVAILABLE: 503,
  DATA_LOSS: 500,
  UNAUTHENTICATED: 401,
}

const statusOf = (name: string, httpStatus: number): GrpcStatus => ({
  name,
  httpStatus,
  feature: `grpc:${name}`,
})
const statuses = Object.entries(httpStatuses).map(([name, httpStatus]) => statusOf(name, httpStatus))

/** From a code or a name. A missing or invalid status is UNKNOWN, because the call fails for its client. */
export const grpcStatusOf = (text = ""): GrpcStatus =>
  statuses[Number.parseInt(text, 10)] ??
  statuses.find(({ name }) => name === text) ??
  statusOf("UNKNOWN", 500)
