const megabyte = 1024 * 1024

/** The largest inputs that are accepted; docs/reference/limits.md has them with their refusals. */
export const maxima = {
  /** Bytes of an immunity.yaml, and of a policy that a server pins. */
  fileBytes: 256 * 1024,
  /** Bytes of `run.pod` as JSON. */
  podBytes: 64 * 1024,
  /** Regions of an immunity.yaml, and instances of each. */
  regions: 50,
  instances: 10_000,
  /** Characters of a variable's value, in immunity.yaml and in a configuration. */
  variable: 20_000,
  requestBytes: megabyte,
  webhookBytes: 64 * megabyte,
  /** Characters. */
  reason: 2_000,
  maintenancePage: 65_536,
  applications: 100_000,
  /** Names that an application has had, and checks that it requires. */
  names: 20,
  checks: 20,
  /** Locks that an application holds at a time. */
  locks: 1_000,
  /** Keys per command, keys per application, and total characters of their values. */
  changes: 200,
  keys: 1_000,
  configuration: 4_000_000,
  /** Measurements in a request, and latencies in one of them. */
  measurements: 1_000,
  latencies: 10_000,
  /** Response paths per command. */
  responsePaths: 100,
  /** A table for `immunity simulate`. */
  tableBytes: 50 * megabyte,
  tableRows: 500_000,
} as const
