import { type ChildProcess, spawn } from "node:child_process"
import { existsSync, mkdtempSync, writeFileSync } from "node:fs"
import { get } from "node:http"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { freePort } from "../../../src/testing/http-server.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import { removeFolder } from "../../../src/tools/demo/leftovers.ts"
import { fetchedPrograms } from "../../support/fetched.ts"

const servers = fetchedPrograms("prometheus", "IMMUNITY_PROMETHEUS")
const [prometheus, victoria] = [join(servers, "prometheus"), join(servers, "victoria-metrics")]
const python = join(fetchedPrograms("otel-python", "IMMUNITY_OTEL_PYTHON"), "python")
const nodeModules = resolve(fetchedPrograms("otel-node", "IMMUNITY_OTEL_NODE"), "../node_modules")
export const isInstalled = [prometheus, victoria, python, nodeModules].every(existsSync)

/** One process. Its version is `${service}-${fault}`, so that no two services share one. */
export type Release = {
  readonly service: string
  readonly language: "node" | "python"
  readonly exporter: "otlp" | "prometheus"
  readonly fault: string
  /** Where it pushes to; by default, Prometheus. */
  readonly server?: "victoria"
  readonly env?: Readonly<Record<string, string>>
}

const requestsPerSecond = 10

/** The releases under load, and servers with default intervals that scrape them or receive their metrics. */
export async function openFleet(releases: readonly Release[]) {
  const dir = mkdtempSync(join(tmpdir(), "immunity-otel-"))
  const [url = "", victoriaUrl = "", receiverUrl = ""] = await Promise.all(
    Array.from({ length: 3 }, async () => `http://127.0.0.1:${await freePort()}`),
  )
  const placed = await Promise.all(
    releases.map(async (release) => ({ ...release, port: await freePort(), metricsPort: await freePort() })),
  )
  const targets = placed.flatMap(({ exporter, metricsPort }) =>
    exporter === "prometheus" ? `127.0.0.1:${metricsPort}` : [],
  )
  const config = { scrape_configs: [{ job_name: "pods", static_configs: [{ targets }] }] }
  writeFileSync(join(dir, "prometheus.yml"), JSON.stringify(config))
  const flags = [
    `--config.file=${dir}/prometheus.yml`,
    `--storage.tsdb.path=${dir}/tsdb`,
    `--web.listen-address=${new URL(url).host}`,
    "--web.enable-remote-write-receiver",
    "--enable-feature=native-histograms",
  ]
  const processes: ChildProcess[] = [
    spawn(prometheus, flags, { stdio: "ignore" }),
    spawn(victoria, [`-httpListenAddr=${new URL(victoriaUrl).host}`, `-storageDataPath=${dir}/victoria`], {
      stdio: "ignore",
    }),
    spawn(python, ["test/analyze/otel/receiver.py", new URL(receiverUrl).port, url], { stdio: "inherit" }),
  ]
  const loaded: number[] = []
  const load = setInterval(() => {
    for (const port of loaded)
      get({ host: "127.0.0.1", port }, (response) => response.resume()).on("error", () => undefined)
  }, 1_000 / requestsPerSecond)
  const close = (): void => {
    clearInterval(load)
    for (const one of processes) one.kill("SIGKILL")
    removeFolder(dir)
  }
  try {
    for (const server of [url, victoriaUrl])
      await until(server, async () => (await fetch(`${server}/-/ready`)).ok, 30_000)
    // Each process pushes a minute after its start, so the order spreads the versions of a service over that minute.
    for (const { service, language, exporter, fault, server, env, port, metricsPort } of placed.toSorted(
      (a, b) => a.fault.localeCompare(b.fault),
    )) {
      const [program, script] = language === "node" ? [process.execPath, "cjs"] : [python, "py"]
      const variables = {
        ...process.env,
        NODE_PATH: nodeModules,
        PORT: String(port),
        FAULT: fault,
        OTEL_SERVICE_NAME: service,
        OTEL_RESOURCE_ATTRIBUTES: `service.version=${service}-${fault},service.instance.id=${port}`,
        OTEL_METRICS_EXPORTER: exporter,
        OTEL_TRACES_EXPORTER: "none",
        OTEL_LOGS_EXPORTER: "none",
        OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: `${server ? `${victoriaUrl}/opentelemetry` : receiverUrl}/v1/metrics`,
        OTEL_EXPORTER_PROMETHEUS_HOST: "127.0.0.1",
        OTEL_EXPORTER_PROMETHEUS_PORT: String(metricsPort),
        ...env,
      }
      processes.push(
        spawn(program, [`test/analyze/otel/service.${script}`], { env: variables, stdio: "inherit" }),
      )
      await until(`${service} ${fault}`, () => fetch(`http://127.0.0.1:${port}`))
      loaded.push(port)
      await sleep(1_000)
    }
  } catch (error) {
    close()
    throw error
  }
  return { url, victoriaUrl, dir, close }
}
