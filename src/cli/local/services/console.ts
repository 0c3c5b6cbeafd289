import { hostname } from "node:os"
import { describeService } from "../../../core/model/services.ts"
import { serviceAddress } from "../../../data/engines/index.ts"
import type { LocalService, Storage } from "../../../data/services/records.ts"
import { scriptsOf } from "../../../data/services/runtime.ts"
import { runtimeOf, storedService } from "../../../data/services/storage.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { safe } from "../../../lib/terminal.ts"
import { backgroundWarning } from "../../remote/background-warning.ts"
import { type DataOptions, findService } from "./data.ts"

export type ConsoleOptions = DataOptions & { readonly login?: boolean }

/** Runs the engine's own client beside the server, so that neither the machine nor the application's image needs one. */
export async function openConsole(app: string, name: string, options: ConsoleOptions): Promise<void> {
  const service = await findService(app, name, options)
  const stored = await storedService(service)
  if (options.login) return void process.stdout.write(loginOf(service, stored?.storage))
  const scripts = scriptsOf(stored?.storage ?? service.record.spec)
  if (!scripts)
    throw new Stop(
      exit.refused,
      `${describeService(service.record.spec.definition)} has no engine, so its client is unknown; for its address, add --login`,
    )
  if (!stored || !(await runtimeOf(stored).isRunning()))
    throw new Stop(
      exit.refused,
      `${name} is not running in ${options.region}; for the reason, run: immunity status ${app}`,
    )
  if (process.stdin.isTTY) process.stderr.write(`This is the live data of ${app} in ${options.region}.\n`)
  // Piped input may be a dump.
  const warnings = process.stdin.isTTY ? [] : await backgroundWarning({}, app, options.region)
  for (const warning of warnings) process.stderr.write(safe(`! ${warning}\n`))
  process.exitCode = await runtimeOf(stored).attach(scripts.console)
}

/** A Compose service has the login of its own variables, which is unknown for an image without an engine. */
function loginOf(
  { record: { spec, port, password: generated } }: LocalService,
  storage: Storage | undefined,
): string {
  const { definition } = storage ?? spec
  const [host, own] = ["127.0.0.1", storage?.container?.login]
  const { user, password, database, url } = serviceAddress(
    definition,
    { host, port, password: generated },
    own,
  )
  const fields = {
    Host: host,
    Port: port,
    ...((own || (definition.engine && !definition.compose)) && { User: user, Database: database }),
    ...((own || !definition.compose) && { Password: password, URL: url }),
  }
  const lines = Object.entries(fields).map(([label, value]) => `${`${label}:`.padEnd(10)}${value}\n`)
  return `${lines.join("")}
The port is on this server's loopback. To use the same address on your computer, keep this running there:
  ssh -N -L ${port}:127.0.0.1:${port} USER@${hostname()}
`
}
