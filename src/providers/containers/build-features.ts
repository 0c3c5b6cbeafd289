import { EngineVersion } from "./api-schemas.ts"
import type { EngineApi } from "./engine-api.ts"

/** The features that an engine's builders offer through its API. */
export type BuildFeatures = {
  readonly isPodman: boolean
  readonly hasBuildKit: boolean
  /** Podman takes secrets as files beside the context. */
  readonly hasSecretFiles: boolean
  /** Such as `--chmod=+x`. */
  readonly hasSymbolicModes: boolean
  /** What `COPY --exclude` and `--parents` need of Docker itself. */
  readonly hasCopyPatterns: boolean
  readonly hasHeredocs: boolean
  /** The parameters that take the network from `RUN`. */
  readonly withoutNetwork: Readonly<Record<string, string>>
  /** `TARGETARCH` and the other arguments that BuildKit predefines. */
  readonly platform: Readonly<Record<string, string>>
}

export async function buildFeatures(api: EngineApi, signal: AbortSignal): Promise<BuildFeatures> {
  const {
    Os = "linux",
    Arch = "",
    Components = [],
  } = await api.call(EngineVersion, { method: "GET", path: "/version", signal })
  const versionOf = (name: string) => Components.find(({ Name }) => Name === name)?.Version
  const podman = versionOf("Podman Engine")
  const docker = podman === undefined ? versionOf("Engine") : undefined
  const isFrom = (least: string, version = "0"): boolean =>
    version.localeCompare(least, "en", { numeric: true }) >= 0
  const values = Object.entries({ PLATFORM: `${Os}/${Arch}`, OS: Os, ARCH: Arch })
  return {
    isPodman: podman !== undefined,
    hasBuildKit: isFrom("20.10", docker),
    hasSecretFiles: isFrom("4.3", podman),
    hasSymbolicModes: isFrom("28", docker),
    hasCopyPatterns: isFrom("23", docker),
    hasHeredocs: isFrom("4.8", podman) || isFrom("23", docker),
    // Podman takes Docker's "none" for its default network; 1 is its own value for a disabled one.
    withoutNetwork:
      podman === undefined
        ? { networkmode: "none" }
        : {
            networkmode: "1",
            nsoptions: JSON.stringify([
              { Name: "network", Host: false },
              { Name: "user", Host: true },
            ]),
          },
    platform: Object.fromEntries(
      ["BUILD", "TARGET"].flatMap((side) => values.map(([name, value]) => [side + name, value])),
    ),
  }
}
