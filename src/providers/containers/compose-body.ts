import type { ContainerOptions } from "../../core/model/compose/model.ts"
import type { ResolvedContainer } from "../../core/model/compose/values.ts"

export type ComposeSettings = Pick<
  ResolvedContainer,
  "entrypoint" | "command" | "user" | "workingFolder" | "hostname" | "env"
>

type Fields = Readonly<Record<string, unknown>>

/** The part of the engine's request that Compose would send too: everything but the image, mounts and networks. */
export function composeBody(
  { entrypoint, command, user, workingFolder, hostname, env }: ComposeSettings,
  options: ContainerOptions,
): Fields & { readonly HostConfig: Fields } {
  return {
    Entrypoint: entrypoint,
    Cmd: command,
    User: user,
    WorkingDir: workingFolder,
    Hostname: hostname,
    Env: Object.entries(env).map(([name, value]) => `${name}=${value}`),
    Tty: options.tty,
    OpenStdin: options.stdinOpen,
    StopSignal: options.stopSignal,
    // The agent runs the check itself, because the engine would first wait for a whole interval.
    Healthcheck: { Test: ["NONE"] },
    HostConfig: {
      Memory: options.memory,
      NanoCpus: options.cpus && Math.round(options.cpus * 1e9),
      PidsLimit: options.pidsLimit,
      ShmSize: options.shmSize,
      Init: options.init,
      ReadonlyRootfs: options.readOnly,
      SecurityOpt: options.noNewPrivileges ? ["no-new-privileges"] : undefined,
      CapAdd: options.capAdd,
      CapDrop: options.capDrop,
      GroupAdd: options.groupAdd,
      Dns: options.dns,
      DnsSearch: options.dnsSearch,
      ExtraHosts: options.extraHosts,
      Sysctls: options.sysctls,
      Ulimits: options.ulimits?.map(({ name, soft, hard }) => ({ Name: name, Soft: soft, Hard: hard })),
      RestartPolicy: { Name: "no" },
      LogConfig: { Type: "json-file", Config: { "max-size": "10m" } },
    },
  }
}
