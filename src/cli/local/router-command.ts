import { resolve } from "node:path"
import type { Command } from "commander"
import { makeFolder } from "../../installation/folders.ts"
import { errorText } from "../../lib/error-text.ts"
import { Stop } from "../../lib/exit.ts"
import type { RouterOptions } from "../../router/control/read-options.ts"
import { gather, inClusterHelp } from "./command-options.ts"

/** `immunity router`: controlled by an agent through a socket, or configured on the command line. */
export function addRouterCommand(program: Command): void {
  program
    .command("router")
    .description("Run the router, which keeps serving traffic while other components are down")
    .option(
      "--dir <folder>",
      "the folder for state and control sockets; without it, only flags configure the router",
    )
    .option("--in-cluster <folder>", inClusterHelp)
    .option("--listen <address>", "the listen address when running without a control plane")
    .option("--to <address[=weight]>", "a backend and its relative weight (repeatable)", gather)
    .option(
      "--sticky <by>",
      "keep each client on one release: sessions, cookie=NAME, header=NAME, address or none",
      "none",
    )
    .option("--sticky-instance", "also keep each sticky client on one backend of its pool")
    .option("--skew-protection", "keep each browser on the backend that served its page")
    .option("--protocol <name>", "the protocol of the backends: http1, http2 or grpc (http1)")
    .option(
      "--trusted-proxy <range>",
      "accept X-Forwarded headers from this IP address or range (repeatable)",
      gather,
    )
    .option("--salt <text>", "reshuffle the assignment of sticky clients")
    .option("--mirror <address[=share]>", "mirror read requests to this backend and discard its responses")
    .option("--mirror-timeout <time>", "timeout of a mirrored request (1s)")
    .option("--expose", "add the response header x-immunity-pool")
    .option("--workers <n>", "number of worker processes; 0 serves from the main process (0)")
    .option("--hand-over", "exit immediately and let workers drain, for restarts under systemd")
    .option("--cert <file>", "the certificate for TLS; reloaded when it changes")
    .option("--key <file>", "the private key of the certificate")
    .option("--http <address>", "the HTTP listen address for host names, or none (:80)")
    .option("--https <address>", "the HTTPS listen address, opened once a certificate exists (:443)")
    .option("--metrics <address>", "the listen address for GET /metrics")
    .option("--header-timeout <time>", "timeout for receiving request headers (10s)")
    .option("--response-timeout <time>", "timeout for the response headers of an instance (60s)")
    .option("--idle-timeout <time>", "idle timeout of a client connection (75s)")
    .option("--connect-timeout <time>", "timeout for connecting to an instance (2s)")
    .option("--between-timeout <time>", "idle timeout while transferring a body (60s)")
    .option("--tunnel-timeout <time>", "idle timeout of an upgraded connection (1h)")
    .option("--upstream-idle-timeout <time>", "idle timeout of a connection to an instance (4s)")
    .option("--max-header-bytes <n>", "maximum size of request headers (32768)")
    .option("--max-headers <n>", "maximum number of request headers (128)")
    .option("--max-connections <n>", "maximum number of client connections (10000)")
    .option(
      "--max-connections-per-address <n>",
      "maximum number of connections per client IP address (10000)",
    )
    .option(
      "--max-password-attempts <n>",
      "wrong passwords per region, client address and minute (10; 0: no limit)",
    )
    .option("--max-streams <n>", "maximum concurrent requests per HTTP/2 connection (128)")
    .option("--max-resets <n>", "requests that an HTTP/2 connection may cancel per 10 seconds (1000)")
    .option("--access-log-size <megabytes>", "disk space for each application's access log; 0: no log (32)")
    .option("--max-in-flight <n>", "maximum concurrent requests per instance; more receive 503 (1024)")
    .option("--max-endpoints <n>", "endpoints counted per route while traffic is split; 0: none (300)")
    .option("--eject-after <n>", "eject an instance after this many consecutive refused connections (5)")
    .option(
      "--eject-after-5xx <n>",
      "eject an instance after this many consecutive 5xx responses; 0: never (5, or 0 with --dir)",
    )
    .option("--ejection-time <time>", "base ejection time, multiplied by the number of ejections (30s)")
    .option("--health-path <path>", "the health check path; only healthy instances receive traffic")
    .option("--health-interval <time>", "(2s)")
    .option("--health-timeout <time>", "(1s)")
    .option("--health-rise <n>", "passed checks in a row until an instance is healthy (2)")
    .option("--health-fall <n>", "failed checks in a row until an instance is unhealthy (3)")
    .option("--drain-timeout <time>", "time for open requests to finish on shutdown (10s)")
    .option("--retire-timeout <time>", "time for open requests to finish when a worker is replaced (10m)")
    .option("--drain-tunnels <time>", "close upgraded connections after this time at weight 0")
    .option("--drain-streams <time>", "close event streams after this time at weight 0")
    .option("--drain-requests <time>", "abort other responses after this time at weight 0")
    .option(
      "--dead-man <time>",
      "return all traffic to the stable release after this time without a control plane (never)",
    )
    .action(async ({ inCluster, ...options }: RouterOptions & { readonly inCluster?: string }) => {
      if (options.dir !== undefined) makeFolder(resolve(options.dir), 0o700)
      const running =
        inCluster === undefined
          ? (await import("../../router/standalone.ts")).runStandalone(options)
          : (await import("../../main/router.ts")).runRouterPod(options, inCluster)
      await running.catch((error: unknown) => {
        throw new Stop(2, errorText(error))
      })
    })
}
