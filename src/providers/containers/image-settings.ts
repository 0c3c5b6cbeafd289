import { posix } from "node:path"
import type { Static } from "typebox"
import type { ImageHealthCheck, ImageSettings } from "../../ports/containers.ts"
import type { Healthcheck, InspectedImage } from "./api-schemas.ts"

type EngineHealthCheck = Static<typeof Healthcheck>

/** `inherited`: the health check of a container of the image, since Podman 4 omits it from the image's own. */
export function settingsOf(
  { Config: config }: Static<typeof InspectedImage>,
  inherited: EngineHealthCheck | null | undefined,
): ImageSettings {
  const variables = (config.Env ?? []).map((text) => /^([^=]*)=?(.*)$/s.exec(text)?.slice(1) ?? [])
  return {
    entrypoint: config.Entrypoint ?? [],
    cmd: config.Cmd ?? [],
    user: config.User || "0",
    env: Object.fromEntries(variables),
    ports: Object.keys(config.ExposedPorts ?? {}).flatMap((port) =>
      /^\d+(\/tcp)?$/.test(port) ? [Number.parseInt(port, 10)] : [],
    ),
    volumes: Object.keys(config.Volumes ?? {}).map((path) => posix.resolve("/", path)),
    workingFolder: posix.resolve("/", config.WorkingDir ?? ""),
    healthCheck: healthCheckOf(config.Healthcheck ?? inherited ?? {}),
  }
}

function healthCheckOf({
  Test,
  Interval,
  Timeout,
  Retries,
}: EngineHealthCheck): ImageHealthCheck | undefined {
  const [form, ...words] = Test ?? []
  if (form !== "CMD" && form !== "CMD-SHELL") return undefined
  // Durations are in nanoseconds, and 0 stands for the default.
  const durationOf = (nanoseconds: number | null | undefined): number =>
    nanoseconds ? Math.ceil(nanoseconds / 1e6) : 30_000
  return {
    command: form === "CMD" ? words : ["/bin/sh", "-c", words.join(" ")],
    every: durationOf(Interval),
    timeout: durationOf(Timeout),
    retries: Retries || 3,
  }
}
