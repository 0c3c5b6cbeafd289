import type { ConfigValue } from "../../core/model/configuration.ts"
import type { Application } from "../../core/state/application.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import type { Sealer } from "../../ports/sealer.ts"
import type { ConfigurationView } from "../contract/configuration.ts"
import { outsideProduction } from "./outside-production.ts"

/** An application's configuration; of a secret, only its key is shown. */
export function configurationView(app: Application, sealer: Sealer): ConfigurationView {
  const { version, common, regions } = app.configuration
  const listed = (values: Readonly<Record<string, ConfigValue>>, region: string | undefined) =>
    Object.entries(values)
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([key, value]) => ({
        key,
        region,
        value: "plain" in value ? value.plain : undefined,
        ...(value.productionOnly && { productionOnly: true }),
      }))
  const policy = newestRelease(app)?.policy
  return {
    version,
    delivery: policy && {
      environment: policy.run.config === "env",
      buildKeys: [...(policy.build.config ?? [])],
      ...(policy.run.compose && { compose: true }),
    },
    outsideProduction: outsideProduction(app, sealer),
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
