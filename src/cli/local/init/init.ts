import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { Value } from "typebox/value"
import { publishedSchema } from "../../../config/published-schema.ts"
import { readPolicy } from "../../../config/read-policy.ts"
import { bytesOf } from "../../../config/units.ts"
import { hostName } from "../../../config/values.ts"
import { decodeText } from "../../../core/model/decode-text.ts"
import { type RollbackOutlook, rollbackOutlookOf } from "../../../core/status/rollback-outlook.ts"
import { alertTargets } from "../../../installation/alert-channels.ts"
import { workingFiles } from "../../../lib/commit-files.ts"
import { dataDir } from "../../../lib/data-folder.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { hasTerminal, safe } from "../../../lib/terminal.ts"
import { checkFile } from "../../../tools/init/check-file.ts"
import { hasControlPlane } from "../../../tools/init/deployed-apps.ts"
import { describeProject } from "../../../tools/init/describe-project.ts"
import type { Description, InitOptions, Report } from "../../../tools/init/description.ts"
import { nextSteps } from "../../../tools/init/next-steps.ts"
import { excludeFromGit, productionFile, provideConfiguration } from "../../../tools/init/production-env.ts"
import { askText } from "../../../tools/init/questions.ts"
import { verdictLines } from "../../../tools/init/verdict.ts"
import { untilAccepted } from "../../prompts.ts"
import type { Deployment } from "./first-deployment.ts"
import { originHere } from "./origin.ts"

export type Options = Omit<InitOptions, "set" | "memory" | "login" | "exploration"> & {
  readonly set?: readonly string[]
  readonly memory?: string
  readonly login?: string
  readonly explore: boolean
  readonly check?: boolean
  readonly json?: boolean
}

type Server = Pick<Deployment, "dir" | "origin">

/** Editors read it for completion. A hidden file is never served as part of a static site. */
const schemaFile = ".immunity.schema.json"

const print = (lines: readonly string[]): void => void process.stdout.write(`${safe(lines.join("\n"))}\n`)

export async function init(flags: Options): Promise<void> {
  const isInteractive = hasTerminal() && !flags.json
  const server = isInteractive ? await serverHere() : undefined
  const options = {
    ...optionsIn(flags),
    isOnServer: server !== undefined,
    askForHost: isInteractive ? askForHost : undefined,
  }
  const report = flags.check
    ? await checkFile(options)
    : await create({ ...options, notify: server && alertTargets(server.dir) })
  const { app, verdict, remarks, notes, configuration, needs } = report
  const provided = provideConfiguration(configuration, !flags.check)
  if (flags.check && verdict?.kind !== "works") process.exitCode = exit.undecided
  const rollback = outlookOfFile()
  if (flags.json) return void process.stdout.write(`${JSON.stringify({ ...jsonOf(report), rollback })}\n`)
  print([
    ...("file" in report ? headOf(report as Description) : []),
    ...(verdict ? verdictLines(verdict) : []),
    ...notes.map((note) => `! ${note}`),
    ...remarks,
    ...(rollback ? [`Rollback: ${rollback.sentence}.`] : []),
    ...provided,
  ])
  if (server && verdict?.kind === "works") await deploy(report, server)
  else if (verdict?.kind === "unconfirmed")
    print(["To deploy it nevertheless, take these steps yourself.", nextSteps(app, needs, server?.origin)])
  else if (flags.check) return
  else if (server)
    print(["Next: immunity init --check, which offers to deploy the application once the file works"])
  else print([nextSteps(app, needs)])
}

async function create(options: InitOptions): Promise<Description> {
  if (existsSync("immunity.yaml"))
    throw new Stop(
      exit.usage,
      "immunity.yaml already exists and was not changed; try it with immunity init --check, or delete it to start again",
    )
  if (existsSync(productionFile)) excludeFromGit()
  const description = await describeProject(options)
  writeFileSync("immunity.yaml", `# yaml-language-server: $schema=${schemaFile}\n${description.file}`)
  writeFileSync(schemaFile, `${JSON.stringify(publishedSchema())}\n`)
  return description
}

/** Undefined if the file is invalid, which the verdict explains. */
function outlookOfFile(): RollbackOutlook | undefined {
  const file = "immunity.yaml"
  const read = readPolicy(decodeText(readFileSync(file)), { file, files: () => workingFiles(file) })
  return "problems" in read ? undefined : rollbackOutlookOf(read.policy)
}

const headOf = ({ by, choices }: Description): readonly string[] => [
  `Created immunity.yaml${by === "" ? "" : ` from ${by}`}.`,
  ...choices,
]

/** It has no secret. */
const jsonOf = ({ app, verdict, notes, configuration, by }: Report & Partial<Description>): object => ({
  app,
  from: by,
  works: verdict?.kind === "works",
  verdict: verdict ?? { kind: "untried", because: "no trial was run" },
  notes,
  values: configuration.map(({ name, value, isSecret, former }) => ({
    name,
    isMissing: value === undefined,
    ...(!isSecret && { value, former }),
  })),
})

function optionsIn({ set = [], memory, login, explore, host, ...others }: Options): InitOptions {
  const refuse = (flag: string, form: string, value?: string): never => {
    throw new Stop(
      exit.usage,
      `${flag} must be ${form}${value === undefined ? "" : `, not ${JSON.stringify(value)}`}`,
    )
  }
  const pairs = set.map(
    (pair) =>
      /^([A-Za-z_][\w.-]{0,99})=(.*)$/s.exec(pair)?.slice(1) ??
      refuse("--set", "NAME=VALUE", pair.replace(/=.*/s, "=…")),
  )
  const [username = "", password = ""] =
    login === undefined ? [] : (/^([^:]*):(.*)$/s.exec(login)?.slice(1) ?? refuse("--login", "USER:PASSWORD"))
  if (memory !== undefined && !/^\d+(\.\d+)? ?[mg]i?b?$/i.test(memory))
    refuse("--memory", "a size such as 900MB or 2GB", memory)
  return {
    ...others,
    host: host === undefined ? undefined : checkedHost("--host", host),
    set: Object.fromEntries(pairs),
    exploration: explore ? "try" : "none",
    ...(memory !== undefined && { memory: bytesOf(memory) }),
    ...(login !== undefined && { login: { username, password } }),
  }
}

/** Defined if this is a running server, and the working folder is in a clone that can be pushed. */
async function serverHere(): Promise<Server | undefined> {
  const [dir, origin] = [dataDir(), originHere()]
  return origin && (await hasControlPlane(dir)) ? { dir, origin } : undefined
}

async function deploy({ app, configuration, needs }: Report, server: Server): Promise<void> {
  const { offerDeployment } = await import("./first-deployment.ts")
  await offerDeployment({
    ...server,
    files: ["immunity.yaml", schemaFile].filter((file) => existsSync(file)),
    variables: configuration.map(({ name }) => name),
    needsSecondDatabase: needs.secondDatabase !== undefined,
    manualSteps: nextSteps(app, needs, server.origin),
  })
}

const askForHost = (suggestion: string | undefined): Promise<string | undefined> =>
  untilAccepted(async () => {
    const host = await askText(
      "The application's domain, such as shop.example.com (empty: only a local port)",
      suggestion,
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
