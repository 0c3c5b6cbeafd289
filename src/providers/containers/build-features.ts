import { Type } from "typebox"
import type { EngineApi } from "./engine-api.ts"

/** How an engine's builder differs from BuildKit. Docker's API offers its classic builder. */
export type BuildFeatures = {
  readonly isPodman: boolean
  readonly hasSecretMounts: boolean
  readonly hasHeredocs: boolean
  /** The parameters that take the network from `RUN`. */
  readonly withoutNetwork: Readonly<Record<string, string>>
  /** `TARGETARCH` and the other arguments that BuildKit predefines. */
  readonly platform: Readonly<Record<string, string>>
}

const EngineVersion = Type.Object({
  Os: Type.Optional(Type.String()),
  Arch: Type.Optional(Type.String()),
  Components: Type.Optional(Type.Array(Type.Object({ Name: Type.String(), Version: Type.String() }))),
})

export async function buildFeatures(api: EngineApi, signal: AbortSignal): Promise<BuildFeatures> {
  const {
    Os = "linux",
    Arch = "",
    Components = [],
  } = await api.call(EngineVersion, { method: "GET", path: "/version", signal })
  const podman = Components.find(({ Name }) => Name === "Podman Engine")?.Version
  const isPodmanFrom = (version: string): boolean =>
    (podman ?? "0").localeCompare(version, "en", { numeric: true }) >= 0
  const values = Object.entries({ PLATFORM: `${Os}/${Arch}`, OS: Os, ARCH: Arch })
  return {
    isPodman: podman !== undefined,
    hasSecretMounts: isPodmanFrom("4.3"),
    hasHeredocs: isPodmanFrom("4.8"),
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
