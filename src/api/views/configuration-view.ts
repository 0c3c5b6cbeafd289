import type { ConfigValue } from "../../core/model/configuration.ts"
import type { Application } from "../../core/state/application.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import type { ConfigurationView } from "../contract/configuration.ts"

/** An application's configuration; of a secret, only its key is shown. */
export function configurationView(app: Application): ConfigurationView {
  const { version, common, regions } = app.configuration
  const listed = (values: Readonly<Record<string, ConfigValue>>, region: string | undefined) =>
    Object.entries(values)
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([key, value]) => ({ key, region, value: "plain" in value ? value.plain : undefined }))
  const policy = newestRelease(app)?.policy
  return {
    version,
    delivery: policy && {
      environment: policy.run.config === "env",
      buildKeys: [...(policy.build.config ?? [])],
    },
    values: [
      ...listed(common, undefined),
      ...Object.entries(regions).flatMap(([region, values]) => listed(values, region)),
    ],
    regions: app.regions.map(({ name, stable }) => ({
      region: name,
      version: stable === undefined ? undefined : servedWith(app, stable),
    })),
  }
}

function servedWith(app: Application, pool: number): number | undefined {
  const release = app.rollouts[pool]?.release
  return release === undefined ? undefined : app.releases[release]?.configuration.version
}
