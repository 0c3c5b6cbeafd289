import type { InstanceSpec } from "./effects.ts"

/** The configuration as an instance receives it, the same on every way of delivery. */
export type ConfigurationPayload = {
  readonly app: string
  readonly region: string
  readonly release: string
  readonly version: number
  readonly values: Readonly<Record<string, string>>
}

/** Undefined where nothing was ever configured. Values that are still sealed are left out. */
export function payloadFor(
  app: string,
  { region, release, configuration }: InstanceSpec,
): ConfigurationPayload | undefined {
  if (!configuration) return undefined
  return { app, region, release, version: configuration.version, values: plainValues(configuration) }
}

export const plainValues = (configuration: InstanceSpec["configuration"]): ConfigurationPayload["values"] =>
  Object.fromEntries(
    Object.entries(configuration?.values ?? {}).flatMap(([key, value]) =>
      "plain" in value ? [[key, value.plain]] : [],
    ),
  )
