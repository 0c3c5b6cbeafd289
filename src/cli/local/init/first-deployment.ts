// On a server, `init` offers to take the steps that it would otherwise print.

import { existsSync, readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import type { ConfigurationView } from "../../../api/contract/configuration.ts"
import type { AppSummary, AppView } from "../../../api/contract/views.ts"
import { readPolicy } from "../../../config/read-policy.ts"
import { decodeText } from "../../../core/model/decode-text.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { readSettings } from "../../../data/backup/settings.ts"
import { locationsIn } from "../../../installation/locations.ts"
import { workingFiles } from "../../../lib/commit-files.ts"
import { errorText } from "../../../lib/error-text.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line, safe } from "../../../lib/terminal.ts"
import { productionFile, productionValues } from "../../../tools/init/production-env.ts"
import { git } from "../../../tools/init/project.ts"
import { printApp } from "../../print.ts"
import { askSecret, askYesOrNo } from "../../prompts.ts"
import { importChanges } from "../../remote/config-import.ts"
import { describeScopes, type Wanted, withScopes } from "../../remote/config-scopes.ts"
import { send } from "../../remote/declared.ts"
import { followCommit, timeoutOf } from "../../remote/follow.ts"
import { client } from "../../remote/target.ts"
import { backUpNow } from "../backup/backups.ts"
import { commitAndPush, type Origin, readableAddress } from "./origin.ts"

export type Deployment = {
  /** The server's data folder. */
  readonly dir: string
  readonly origin: Origin
  /** The files of init, which it commits. */
  readonly files: readonly string[]
  /** The variables that the application needs. */
  readonly variables: readonly string[]
  /** With the same values in each region, the sandbox would use production's database. */
  readonly needsSecondDatabase: boolean
  /** The commands that do the same. */
  readonly manualSteps: string
}

const reason = "initial setup"
const again = "To continue here, run: immunity init --check"

/**
 * Does nothing for an application that is in production. It can be repeated after a failure, and never replaces a
 * source or a value that the server has.
 */
export async function offerDeployment(deployment: Deployment): Promise<void> {
  const read = readPolicy(decodeText(readFileSync("immunity.yaml")), {
    file: "immunity.yaml",
    files: () => workingFiles("immunity.yaml"),
  })
  if ("problems" in read) return
  const [{ policy }, { files, origin }] = [read, deployment]
  const apps = (await client({}).get<readonly AppSummary[]>("/v1/apps")).map(({ app }) => app)
  const known = apps.includes(policy.app)
    ? await client({}).get<AppView>(`/v1/apps/${policy.app}`)
    : undefined
  if (known?.regions.at(-1)?.serving)
    return line(`This server already deploys ${known.app} from ${known.source}, so nothing was added.`)
  for (const other of apps) if (other !== policy.app) await refuseHostsOf(other, policy)
  const printSteps = (): void => void process.stdout.write(`${safe(deployment.manualSteps)}\n`)
  if (deployment.needsSecondDatabase) return printSteps()
  const replaced = (policy.run.services ?? [])
    .flatMap(({ variables }) => Object.keys(variables))
    .filter((key) => key in productionValues())
  if (replaced.length > 0 && policy.regions.length > 1) {
    line(
      `! With ${replaced.join(", ")} in ${productionFile}, production would use and migrate that database instead of an empty one of its own. If you intend that, take these steps yourself.`,
    )
    return printSteps()
  }
  const others = [policy.build.root ?? ".", ...[...files, productionFile].map((file) => `:!${file}`)]
  if (git("status", "--porcelain", "--", ...others) !== "")
    return line(
      `The trial used changes that are not committed; git status lists them. Commit them first. ${again}`,
    )
  const forwardedTo = policy.regions.flatMap(({ paths = [] }) => paths.map(({ app }) => app))
  const shared = apps.filter((app) => forwardedTo.includes(app))
  line()
  line(`To deploy ${policy.app} on this server, init can now:`)
  for (const step of [
    `deploy every commit of ${origin.branch} in ${origin.url}, starting without any existing data`,
    ...(existsSync(productionFile) ? [`store the values of ${productionFile} as secrets`] : []),
    ...shared.map((other) => `let ${policy.app} publish ${other} under its own addresses`),
    `commit ${files.join(" and ")}, and push ${origin.branch} with all its commits`,
  ])
    line(`  - ${step}`)
  if (!(await askYesOrNo(`Deploy ${policy.app} now?`, false))) return printSteps()
  const commit = await start(policy.app, deployment, known, shared).catch((error: unknown) => {
    throw new Stop(error instanceof Stop ? error.code : exit.broken, `${errorText(error)}\n${again}`)
  })
  await follow(policy, commit, deployment)
}

/** A first release whose domain is taken would wait until it is free. */
async function refuseHostsOf(other: string, policy: Policy): Promise<void> {
  const { regions } = await client({}).get<AppView>(`/v1/apps/${other}`)
  const wanted = policy.regions.flatMap(({ hosts = [] }) => hosts)
  const taken = regions.flatMap(({ hosts = [] }) => hosts).find((host) => wanted.includes(host))
  if (taken !== undefined)
    throw new Stop(
      exit.refused,
      `${taken} belongs to the application ${other}, so nothing was deployed. Change host in immunity.yaml, or remove it from the file of ${other} and wait until that commit is live. ${again}`,
    )
}

/** The push starts the first release, so it comes last. Returns its commit. */
async function start(
  app: string,
  { dir, origin, files, variables }: Deployment,
  known: AppView | undefined,
  shared: readonly string[],
): Promise<string> {
  const address = await readableAddress(origin, dir, app)
  if (
    known &&
    (known.source !== address.url || known.branch !== origin.branch || known.folder !== origin.folder)
  )
    throw new Stop(
      exit.refused,
      `this server already has an application ${app}, from ${known.branch} in ${known.source}; change app in immunity.yaml, or its source with: immunity app source`,
    )
  const stored = known
    ? (await client({}).get<ConfigurationView>(`/v1/apps/${app}/configuration`)).values
    : []
  const wanted = await newValues(variables, new Set(stored.map(({ key }) => key)))
  const changes = withScopes(wanted, { file: productionFile }, { values: stored })
  for (const sentence of describeScopes(app, changes, undefined, { values: stored })) line(`  - ${sentence}`)
  if (!known) await send({}, "add-app", { ...origin, url: address.url, app })
  if (changes.length > 0) await send({}, "configure", { app, changes, reason })
  for (const other of shared) await send({}, "share", { app: other, with: app, reason })
  return commitAndPush(files, origin, address)
}

async function newValues(
  variables: readonly string[],
  stored: ReadonlySet<string>,
): Promise<readonly Wanted[]> {
  const written = Object.keys(productionValues())
  const { changes = [], warnings = [] } = written.length > 0 ? importChanges(productionFile, []) : {}
  for (const warning of warnings) line(`! ${warning}`)
  const kept = written.filter((key) => stored.has(key))
  if (kept.length > 0)
    line(`! The server keeps its values of ${kept.join(", ")}; to replace them, use: immunity config import`)
  const values = changes.filter(({ key }) => !stored.has(key))
  for (const key of variables.filter((name) => !written.includes(name) && !stored.has(name))) {
    const value = await askSecret(`The value of ${key} (empty: leave it unset)`)
    if (value) values.push({ key, value, secret: true })
  }
  return values
}

/** Waits until the status shows it, which takes a few seconds because the agent polls for the result. */
async function takeFirstBackup(app: string, dir: string): Promise<void> {
  line("Taking the first backup.")
  const startedAt = Date.now()
  await backUpNow({ dir })
  for (const deadline = Date.now() + 20_000; Date.now() < deadline; await sleep(500)) {
    const { backup } = await client({}).get<AppView>(`/v1/apps/${app}`)
    if ((backup?.takenAt ?? 0) >= startedAt) return
  }
}

async function follow({ app, regions }: Policy, commit: string, { dir, origin }: Deployment): Promise<void> {
  line(`Waiting for the first release of ${app}. It continues if you press Ctrl-C.`)
  await followCommit({}, app, commit.slice(0, 7), timeoutOf())
  const isLive = process.exitCode === exit.ok
  const backups = await readSettings((await locationsIn(dir)).agent)
  // The next scheduled one may be a day away.
  if (isLive && backups && !backups.isOff)
    await takeFirstBackup(app, dir).catch((error: unknown) => line(errorText(error), "bad"))
  line()
  printApp(await client({}).get<AppView>(`/v1/apps/${app}`))
  const { hosts, listen } = regions.at(-1) ?? {}
  const address = hosts?.[0] ?? listen
  if (isLive)
    line(
      `Next, ${address ? `open ${address}, and ` : ""}run git pull in your other clones. Each push to ${origin.branch} is deployed.`,
    )
}
