import { existsSync, writeFileSync } from "node:fs"
import { Value } from "typebox/value"
import { publishedSchema } from "../../../config/published-schema.ts"
import { hostName } from "../../../config/values.ts"
import { alertTargets } from "../../../installation/alert-channels.ts"
import { dataDir } from "../../../lib/data-folder.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { hasTerminal, safe } from "../../../lib/terminal.ts"
import { checkFile } from "../../../tools/init/check-file.ts"
import { hasControlPlane } from "../../../tools/init/deployed-apps.ts"
import { type Description, describeProject, type InitOptions } from "../../../tools/init/describe-project.ts"
import { needsSecondDatabase, nextSteps } from "../../../tools/init/next-steps.ts"
import { provideConfiguration } from "../../../tools/init/production-env.ts"
import { configurationOf, creationReport } from "../../../tools/init/report.ts"
import { askText, untilAccepted } from "../../prompts.ts"
import type { Deployment } from "./first-deployment.ts"
import { originHere } from "./origin.ts"

export type Options = InitOptions & { readonly explore: boolean; readonly check?: boolean }

type Server = Pick<Deployment, "dir" | "origin">

/** Editors read it for completion. A hidden file is never served as part of a static site. */
const schemaFile = ".immunity.schema.json"

const print = (lines: readonly string[]): void => void process.stdout.write(`${safe(lines.join("\n"))}\n`)

export async function init(options: Options): Promise<void> {
  const [exploration, server] = [options.explore ? "try" : "none", await serverHere()] as const
  if (options.check) {
    const checked = await checkFile(options, exploration)
    print([
      ...checked.verdict,
      ...checked.plan.notes.map((note) => `! ${note}`),
      ...provideConfiguration(configurationOf(checked), false),
    ])
    if (!checked.works) process.exitCode = exit.undecided
    else if (server) await deploy(checked, server)
    return
  }
  if (existsSync("immunity.yaml"))
    throw new Stop(
      exit.usage,
      "immunity.yaml already exists and was not changed; try it with immunity init --check, or delete it to start again",
    )
  const host =
    options.host === undefined ? server && (await askForHost()) : checkedHost("--host", options.host)
  const notify = server && alertTargets(server.dir)
  const description = await describeProject({ ...options, host, notify }, exploration)
  const { app, own, file, plan, works } = description
  writeFileSync("immunity.yaml", `# yaml-language-server: $schema=${schemaFile}\n${file}`)
  writeFileSync(schemaFile, `${JSON.stringify(publishedSchema())}\n`)
  print([...creationReport(description), ...provideConfiguration(configurationOf(description), true)])
  if (!server) print([nextSteps(own, app, plan)])
  else if (works) await deploy(description, server)
  else print(["Next: immunity init --check, which offers to deploy the application once the file works"])
}

/** Defined if the user is at a terminal of a running server, in a clone that can be pushed. */
async function serverHere(): Promise<Server | undefined> {
  const [dir, origin] = [dataDir(), hasTerminal() && originHere()]
  return origin && (await hasControlPlane(dir)) ? { dir, origin } : undefined
}

async function deploy(description: Omit<Description, "file">, server: Server): Promise<void> {
  const { own, app, plan } = description
  const { offerDeployment } = await import("./first-deployment.ts")
  await offerDeployment({
    ...server,
    files: ["immunity.yaml", schemaFile].filter((file) => existsSync(file)),
    variables: configurationOf(description).map(({ name }) => name),
    needsSecondDatabase: needsSecondDatabase(plan),
    manualSteps: nextSteps(own, app, plan, server.origin),
  })
}

const askForHost = (): Promise<string | undefined> =>
  untilAccepted(async () => {
    const host = await askText(
      "The application's domain, such as shop.example.com (empty: only a local port)",
    )
    return host ? checkedHost("the domain", host) : undefined
  })

function checkedHost(what: string, host: string): string {
  if (Value.Check(hostName, host) && !host.startsWith("*")) return host.toLowerCase()
  throw new Stop(
    exit.usage,
    `${what} must be a name such as shop.example.com, without a scheme, port or path, not ${JSON.stringify(host)}`,
  )
}
