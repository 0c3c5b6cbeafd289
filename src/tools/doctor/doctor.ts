import { execFile } from "node:child_process"
import { existsSync, statSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { sizeOfArtifacts } from "../../agent/artifacts/artifacts.ts"
import type { AppView, ServerView } from "../../api/contract/views.ts"
import { storeAt, type Where } from "../../installation/backup.ts"
import { foldersIn } from "../../installation/folders.ts"
import { secretNames } from "../../installation/secret-files.ts"
import { Client, serverUrl } from "../../lib/api-client.ts"
import { reservedBytes } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line } from "../../lib/terminal.ts"
import type { DomainStatus } from "../../ports/dashboard-domain.ts"
import type { Killed } from "../../ports/kill-switch.ts"
import type { Timeline } from "../../store/dialect.ts"
import type { Store, StoreHealth } from "../../store/store.ts"
import { browserFinding } from "./browser.ts"
import { domainFinding } from "./dashboard-domain.ts"
import type { Diagnosis } from "./diagnosis.ts"
import { instanceFindings } from "./instances.ts"
import { isolationFinding } from "./isolation.ts"
import { type PreflightOptions, preflight } from "./preflight.ts"
import { protectionFindings } from "./protection.ts"
import { publishedPortFindings } from "./published-ports.ts"
import { sharedSecretFindings } from "./shared-secrets.ts"
import { units } from "./units.ts"
import { controlPlaneVersion, ownVersion, versionsOnServer } from "./versions.ts"

const run = promisify(execFile)

export type DoctorOptions = PreflightOptions & { readonly server?: string; readonly json?: boolean }

/**
 * Checks everything that a server depends on, without changing anything. Exits with code 1 when there is a
 * problem.
 */
export async function doctor(where: DoctorOptions): Promise<void> {
  // It runs first because it rejects invalid flags.
  const ofPlatform = await preflight(where)
  const findings = [
    ownVersion,
    await git(),
    await browserFinding(),
    isolationFinding(where.dir),
    ...(await units()),
    ...(await folder(where)),
    ...(await instanceFindings(where.dir)),
    ...(await publishedPortFindings(where.dir)),
    ...(await server(where.server)),
    ...ofPlatform,
  ]
  if (where.json) process.stdout.write(`${JSON.stringify(findings)}\n`)
  else for (const finding of findings) print(finding)
  if (findings.some(({ state }) => state === "problem")) process.exitCode = exit.broken
}

function print({ about, state, says, next }: Diagnosis): void {
  const shown = state === "well" ? "healthy" : state
  line(`${shown.padEnd(8)} ${about.padEnd(12)} ${says}`)
  if (next) line(`${" ".repeat(22)}next: ${next}`)
}

async function git(): Promise<Diagnosis> {
  try {
    const { stdout } = await run("git", ["--version"], { timeout: 10_000 })
    return { about: "git", state: "well", says: stdout.trim() }
  } catch (error) {
    return {
      about: "git",
      state: "problem",
      says: `git cannot be run: ${errorText(error)}`,
      next: "install git, which Immunity uses to fetch commits",
    }
  }
}

/** Checks existing files only: this command creates neither folders nor secrets. */
async function folder(where: Where): Promise<readonly Diagnosis[]> {
  if (where.db === undefined && !existsSync(where.dir))
    return [
      {
        about: "folder",
        state: "unknown",
        says: `${where.dir} does not exist`,
        next: "start immunity serve, or name the server's data folder with --dir",
      },
    ]
  const here = existsSync(where.dir) ? [secrets(where), ...(await artifacts(where))] : []
  return [...here, ...(await store(where))]
}

/**
 * The size of artifacts of processes and of trees that images were built from; only engines know the size of
 * images.
 */
async function artifacts({ dir }: Where): Promise<readonly Diagnosis[]> {
  const folder = join(foldersIn(dir).agent, "artifacts")
  if (!existsSync(folder)) return []
  try {
    const { count, bytes } = await sizeOfArtifacts(folder)
    const message = `${count} take ${Math.ceil(bytes / 1024 / 1024)} MiB; those that no release needs are removed automatically`
    return [{ about: "artifacts", state: "well", says: message }]
  } catch (error) {
    return [{ about: "artifacts", state: "unknown", says: errorText(error) }]
  }
}

function secrets({ dir }: Where): Diagnosis {
  const { token, pushToken, webhookSecret, webhooks, metricKeys, access } = foldersIn(dir)
  const named = [webhooks, metricKeys].flatMap((folder) =>
    secretNames(folder).map((name) => join(folder, name)),
  )
  const open = [token, pushToken, webhookSecret, access, ...named].filter(
    (file) => existsSync(file) && (statSync(file).mode & 0o077) !== 0,
  )
  if (open.length > 0)
    return {
      about: "secrets",
      state: "problem",
      says: `${open.join(", ")} can be read by others`,
      next: `chmod 600 ${open.join(" ")}`,
    }
  return existsSync(token)
    ? { about: "secrets", state: "well", says: "readable only by their owner" }
    : { about: "secrets", state: "unknown", says: `none in ${dir} yet`, next: "immunity serve creates them" }
}

async function store(where: Where): Promise<readonly Diagnosis[]> {
  let opened: Store
  try {
    opened = await storeAt(where, true)
  } catch (error) {
    return [{ about: "store", state: "problem", says: errorText(error) }]
  }
  try {
    const health = await opened.health()
    const { damage, diskFree } = health
    const whole: Diagnosis = damage
      ? {
          about: "store",
          state: "problem",
          says: `damaged at ${damage.stream} version ${damage.version}: ${damage.because}`,
          next: "keep the damaged file, and restore the last backup into an empty folder: immunity restore",
        }
      : {
          about: "store",
          state: "well",
          says: `intact, with no missing or modified events; schema ${health.schema}`,
        }
    return [
      whole,
      ...failOver(await opened.timeline()),
      ...standby(await opened.waitsFor()),
      ...diskSpace(diskFree),
      ...notices(health),
      ...killSwitchIn(where, await opened.killSwitch.read()),
    ]
  } finally {
    await opened.close()
  }
}

/** Checks whether epochs can be raised after a fail-over, which needs the database's timeline. */
function failOver(timeline: Timeline): readonly Diagnosis[] {
  const about = "fail-over"
  switch (timeline) {
    case "none":
      return []
    case "untold":
      return [
        {
          about,
          state: "note",
          says: "the database timeline cannot be read, so Immunity cannot detect a failover to a standby",
          next: "allow this role to call pg_walfile_name and pg_current_wal_insert_lsn, or fail over only to a synchronous standby",
        },
      ]
    case "standby":
      return [
        {
          about,
          state: "problem",
          says: "this URL points to a read-only standby",
          next: "use a URL that always points to the primary (docs/platforms/several-servers.md#database-failover)",
        },
      ]
    default:
      return [{ about, state: "well", says: `timeline ${timeline}; a failover will be detected` }]
  }
}

function standby(awaited: string | undefined): readonly Diagnosis[] {
  if (awaited === undefined) return []
  const [message = "", next] = awaited.split(". ")
  return [{ about: "standby", state: "problem", says: message, next }]
}

/** The row that all control planes share, and the file in this folder. */
function killSwitchIn({ dir }: Where, killed: Killed | undefined): readonly Diagnosis[] {
  const about = "kill switch"
  const file = join(dir, "kill-switch")
  const message = "it is set, so all deployments and rollbacks are stopped"
  return [
    ...(killed
      ? [
          {
            about,
            state: "problem",
            says: `${message}; ${killed.by}: ${killed.reason}`,
            next: "when it is safe, run: immunity kill-switch lift --reason WHY",
          } as const,
        ]
      : []),
    ...(existsSync(file)
      ? [{ about, state: "problem", says: `${message} by this server; ${file}`, next: `rm ${file}` } as const]
      : []),
  ]
}

function diskSpace(free: number | undefined): readonly Diagnosis[] {
  if (free === undefined) return []
  const message = `${Math.floor(free / 1024 / 1024)} MiB free on the store's disk`
  return [
    free >= reservedBytes
      ? { about: "disk", state: "well", says: message }
      : {
          about: "disk",
          state: "problem",
          says: message,
          next: "free disk space; new deployments do not start while the disk is full",
        },
  ]
}

function notices({ deadLetters, noticesWaitFor }: StoreHealth): readonly Diagnosis[] {
  const [about, state] = ["notices", "problem"] as const
  const late: Diagnosis = {
    about,
    state,
    says: `some notifications are waiting for a retry: ${noticesWaitFor}`,
    next: "fix the receiver, or update its URL with immunity webhook",
  }
  const dead: Diagnosis = {
    about,
    state,
    says: `${deadLetters} could not be delivered and will not be retried`,
    next: "check the targets under notify; serve.log has the reason for each failure",
  }
  return [...(noticesWaitFor === undefined ? [] : [late]), ...(deadLetters === 0 ? [] : [dead])]
}

function machine(view: ServerView): readonly Diagnosis[] {
  const { server, problem } = view
  const next = "fix this problem; until then, instances keep running but no changes are applied"
  return [
    ...(problem === undefined
      ? []
      : [{ about: "agent", state: "problem", says: `${server}: ${problem}`, next } as const]),
    ...versionsOnServer(view),
  ]
}

const publiclyReadable: Diagnosis = {
  about: "dashboard",
  state: "note",
  says: "it is exposed beyond this machine, and anyone who can reach it can read logs and configuration",
  next: "require sign-in with: immunity user reading people (or keep it open with: immunity user reading everybody)",
}

async function server(given: string | undefined): Promise<readonly Diagnosis[]> {
  const url = serverUrl(given)
  const client = new Client(url)
  try {
    const health = await client.get<{
      ok: boolean
      detail: string
      version?: string
      publiclyReadable?: true
      dashboard?: DomainStatus
    }>("/healthz")
    const apps = await client.get<readonly { app: string }[]>("/v1/apps")
    const ofApps = await Promise.all(apps.map(({ app }) => application(client, app)))
    const servers = await client.get<readonly ServerView[]>("/v1/servers")
    return [
      { about: "server", state: health.ok ? "well" : "problem", says: `${url}: ${health.detail}` },
      controlPlaneVersion(health.version),
      ...(health.publiclyReadable ? [publiclyReadable] : []),
      ...(health.dashboard ? [domainFinding(health.dashboard)] : []),
      ...servers.flatMap(machine),
      ...ofApps.flatMap(({ findings }) => findings),
      ...(await protectionFindings(
        client,
        ofApps.flatMap(({ view }) => view ?? []),
      )),
    ]
  } catch (error) {
    return [
      {
        about: "server",
        state: "unknown",
        says: errorText(error),
        next: "run immunity serve, or pass its URL with --server",
      },
    ]
  }
}

async function application(
  client: Client,
  app: string,
): Promise<{ readonly view?: AppView; readonly findings: readonly Diagnosis[] }> {
  try {
    const view = await client.get<AppView>(`/v1/apps/${app}`)
    const findings = view.problems
      // It is checked again, and reported with its advice.
      .filter(({ kind }) => kind !== "protection-missing")
      .map(
        ({ kind, part, problem, informational }): Diagnosis => ({
          about: app,
          state: kind === "intervention" && informational ? "note" : "problem",
          says: `${part}: ${problem}`,
        }),
      )
    if (view.backup)
      findings.push({
        about: app,
        state: view.backup.state === "restored" ? "well" : "note",
        says: `backup: ${view.backup.sentence}`,
      })
    findings.push(...sharedSecretFindings(app, await client.get(`/v1/apps/${app}/configuration`)))
    return { view, findings }
  } catch (error) {
    // The application was removed since it was listed.
    if (error instanceof Stop && error.code === exit.usage) return { findings: [] }
    return { findings: [{ about: app, state: "unknown", says: errorText(error) }] }
  }
}
