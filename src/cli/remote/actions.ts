import type { Command } from "commander"
import type { AppView, RolloutView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { addApp, changeSource, pinPolicy } from "./add-app.ts"
import { type CommandName, commands, incidentFindings } from "./command-table.ts"
import { restore } from "./config.ts"
import { declare, type Own, type Run, send } from "./declared.ts"
import { drill } from "./drill.ts"
import {
  type ActionOptions,
  buildIn,
  followCommit,
  followRollout,
  followSearch,
  timeoutOf,
} from "./follow.ts"
import { printKillSwitch } from "./kill-switch.ts"
import { unlock } from "./locks.ts"
import { setMaintenance } from "./maintenance.ts"
import { preview } from "./preview.ts"
import { type DeployOptions, rebuild } from "./rebuild.ts"
import { remove } from "./remove.ts"
import { accept, withdraw } from "./responses.ts"
import { followRestore, type RollbackOptions, rollbackApp } from "./rollback.ts"
import { rolloutTarget } from "./rollout-target.ts"
import { scale } from "./scale.ts"
import { restoreSnapshot } from "./snapshots.ts"
import { client, split } from "./target.ts"

/** Commands that read the state before sending, or wait for the result. */
const own: Partial<Readonly<Record<CommandName, Run>>> = {
  "add-app": addApp,
  "change-source": changeSource,
  preview,
  "remove-app": remove,
  "pin-policy": pinPolicy,
  pause,
  resume: (target: string, options: ActionOptions) =>
    target.includes("#") ? actOnRollout("resume-rollout", target, options) : resumeApp(target, options),
  deploy,
  "release-image": releaseImage,
  "rollback-app": rollback,
  "restore-snapshot": restoreSnapshot,
  scale,
  "start-maintenance": (app: string, options: ActionOptions) => setMaintenance("on", app, options),
  "end-maintenance": (app: string, options: ActionOptions) => setMaintenance("off", app, options),
  unlock,
  drill,
  "restore-configuration": restore,
  "release-pools": releasePools,
  ...Object.fromEntries(
    (["approve", "reject", "halt", "retry", "bisect"] as const).map((name) => [
      name,
      (target: string, options: ActionOptions) => actOnRollout(name, target, options),
    ]),
  ),
  "report-incident": reportIncident,
  "accept-answers": accept,
  "withdraw-answers": withdraw,
}

/** Commands whose response is more than "accepted". */
const formatters: Partial<Readonly<Record<CommandName, Own["print"]>>> = {
  "set-kill-switch": printKillSwitch,
  "lift-kill-switch": printKillSwitch,
}

/** All commands that change something: each prints its consequences and asks for consent. */
export function addActions(program: Command): void {
  for (const name of Object.keys(commands) as CommandName[])
    declare(program, name, { run: own[name], print: formatters[name] })
}

type Seen = { readonly digest?: string; readonly evidence?: string; readonly proposal?: string }

/** A command on one rollout; an approval holds only for the state that was shown. */
async function actOnRollout(name: CommandName, target: string, options: ActionOptions & Seen): Promise<void> {
  const limit = timeoutOf(options.timeout)
  const verb = name === "resume-rollout" ? "resume" : name
  const { app, number } = await rolloutTarget(target, verb, options)
  const view = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
  const consequences = view.consequences[verb]
  if (!consequences) {
    const forward = verb === "rollback" ? view.migration?.noWayBack : undefined
    if (forward) throw new Stop(exit.refused, `cannot roll back ${app}#${number}: ${forward}`)
    const possible = view.actions.length > 0 ? view.actions.join(", ") : "nothing"
    const next = view.queueAdvice ?? `Available actions: ${possible}`
    throw new Stop(exit.refused, `cannot ${verb} ${app}#${number}: ${view.summary.sentence} ${next}`)
  }
  const { commit, proposal: shown } = view.summary
  await consent(options, `${headingOf(verb, shown)} ${app}#${number} (${commit})`, consequences)
  const { digest = view.digest, evidence = view.evidence, proposal = shown } = options
  const bound = verb === "approve" ? { digest, evidence, proposal } : verb === "resume" ? { proposal } : {}
  const done = await send(options, name, { app, n: number, reason: options.reason, ...bound })
  if (options.detach || verb === "reject") return print(options, done, () => line("accepted"))
  if (name === "bisect") return followSearch(options, app, Number(number), limit)
  if (verb === "rollback" && view.summary.phase === "succeeded") {
    const { summary } = await client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
    if (summary.phase === "succeeded") return followRestore(options, app, limit)
  }
  const next = verb === "retry" ? await newestAttempt(options, view) : Number(number)
  await followRollout(options, app, next, verb, limit)
}

function headingOf(verb: string, proposal: string | undefined): string {
  if (proposal === undefined) return verb
  if (verb === "approve") return `apply the proposed ${proposal} of`
  if (verb === "resume") return `decline the proposed ${proposal} of`
  return verb === "reject" ? "reject and roll back" : verb
}

function rollback(target: string, options: RollbackOptions): Promise<void> {
  if (!target.includes("#")) return rollbackApp(target, options)
  if (options.to !== undefined || options.keepConfig)
    throw new Stop(
      exit.usage,
      `--to and --keep-config apply to an application: write ${split(target).app} instead of ${target}`,
    )
  return actOnRollout("rollback", target, options)
}

async function newestAttempt(options: ActionOptions, view: RolloutView): Promise<number> {
  const { rollouts } = await client(options).get<AppView>(`/v1/apps/${view.app}`)
  const { region, commit } = view.summary
  const same = rollouts.filter(
    (rollout) => rollout.region === region && buildIn(rollout.commit) === buildIn(commit),
  )
  return Math.max(...same.map((rollout) => rollout.number))
}

async function deploy(app: string, commit: string | undefined, options: DeployOptions): Promise<void> {
  if (options.rebuild) return rebuild(app, commit, options)
  const limit = timeoutOf(options.timeout)
  const view = await client(options).get<AppView>(`/v1/apps/${app}`)
  const nameIn = ({ commits }: AppView): string =>
    commits.find((known) => !commit || commit.startsWith(known.commit) || known.commit.startsWith(commit))
      ?.commit ??
    commit ??
    "the newest commit"
  const { hotfix = false, skipChecks, reason } = options
  // For a hotfix, the server first reads the repository, which may have a newer commit.
  const name = hotfix && commit === undefined ? "the newest commit" : nameIn(view)
  const regions = view.regions.map((region) => region.name).join(" → ") || "the regions in its immunity.yaml"
  await consent(options, `deploy ${name} of ${app}`, [
    ...(hotfix
      ? [
          "rollouts in progress are cancelled first; a release with no way back serves until the hotfix replaces it",
        ]
      : []),
    ...(view.checks
      ? [
          `${skipChecks ? "it does not wait" : "unless it is built already, it waits"} for the required checks: ${view.checks.join(", ")}`,
        ]
      : []),
    `${name} is built if necessary and promoted through ${regions}, with the current configuration`,
  ])
  const done = await send(options, "deploy", { app, commit, reason, hotfix, skipChecks })
  if (options.detach) return print(options, done, () => line("accepted"))
  const isFetched = hotfix || commit !== undefined || view.checks !== undefined
  const chosen = isFetched ? nameIn(await client(options).get<AppView>(`/v1/apps/${app}`)) : name
  await followCommit(options, app, chosen, limit, view)
}

async function releaseImage(
  app: string,
  options: ActionOptions & { readonly image: string; readonly commit: string },
): Promise<void> {
  const limit = timeoutOf(options.timeout)
  const { commit, image, reason } = options
  await consent(options, `release ${image} of ${app}`, commands["release-image"].consequences?.({}) ?? [])
  const done = await send(options, "release-image", { app, commit, image, reason })
  if (options.detach) return print(options, done, () => line("accepted"))
  const { commits } = await client(options).get<AppView>(`/v1/apps/${app}`)
  const known = commits.find((one) => commit.startsWith(one.commit) || one.commit.startsWith(commit))
  await followCommit(options, app, known?.commit ?? commit, limit)
}

async function pause(app: string, options: ActionOptions): Promise<void> {
  if (app.includes("#"))
    throw new Stop(
      exit.usage,
      "pause applies to a whole application; to stop one rollout, use: immunity halt",
    )
  await consent(options, `pause ${app}`, commands.pause.consequences?.({}) ?? [])
  print(options, await send(options, "pause", { app, reason: options.reason }), () => line("accepted"))
}

async function resumeApp(app: string, options: ActionOptions): Promise<void> {
  const { resume, paused, regions } = await client(options).get<AppView>(`/v1/apps/${app}`)
  if (!paused && !resume && regions.some(({ active }) => active?.phase === "holding"))
    return actOnRollout("resume-rollout", app, options)
  await consent(options, `resume ${app}`, resume ?? [])
  print(options, await send(options, "resume", { app, reason: options.reason }), () => line("accepted"))
}

async function releasePools(
  app: string,
  options: ActionOptions & { readonly region: string },
): Promise<void> {
  const regions = options.region.split(",").map((name) => name.trim())
  await consent(
    options,
    `stop the instances that ${app} keeps for instant rollback in ${regions.join(", ")}`,
    commands["release-pools"].consequences?.({}) ?? [],
  )
  const done = []
  for (const region of regions)
    done.push(await send(options, "release-pools", { app, region, reason: options.reason }))
  print(options, done, () => line("accepted"))
}

type Incident = ActionOptions & { readonly release?: string; readonly at?: string; readonly finding?: string }

async function reportIncident(target: string | undefined, options: Incident): Promise<void> {
  const { release, reason, at, finding = "bad" } = options
  const { app, number } = split(target ?? release ?? "")
  if (!incidentFindings.includes(finding))
    throw new Stop(exit.usage, `--finding must be one of ${incidentFindings.join(", ")}, not "${finding}"`)
  const consequences = commands["report-incident"].consequences?.({ finding }) ?? []
  const what = finding === "bad" ? "caused an incident" : "was not at fault"
  await consent(options, `report that ${app}#${number} ${what}`, consequences)
  const done = await send(options, "report-incident", {
    app,
    n: number,
    reason,
    at,
    finding: options.finding,
  })
  print(options, done, () => line("accepted"))
}
