// Runs a service of a Compose file in a throwaway environment, with its image's own entrypoint and login.
import { randomUUID } from "node:crypto"
import { existsSync } from "node:fs"
import { chmod, mkdir, symlink, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import type { StandIn } from "../../core/model/compose/values.ts"
import { initFolder } from "../../core/model/services.ts"
import { engineOf } from "../../data/engines/index.ts"
import { loginVariables } from "../../data/engines/official-image.ts"
import { findComposeImage } from "../../data/services/compose/image.ts"
import {
  commitFiles,
  copyReadable,
  fileMounts,
  readCommitted,
  writeFiles,
} from "../../data/services/compose/mounted-files.ts"
import {
  type AppliedContainer,
  isInitScript,
  officialImageOf,
  settingsFrom,
  startOf,
  tmpfsOf,
} from "../../data/services/compose/settings.ts"
import { containersOf } from "../../data/services/containers.ts"
import type { ImageSoftware } from "../../data/services/records.ts"
import { volumeName } from "../../data/services/volumes.ts"
import { errorText } from "../../lib/error-text.ts"
import type { BindMount, SharedNetwork } from "../../providers/containers/allowlist.ts"
import { type PlacedService, standInPassword } from "./declared-services.ts"
import { declaredSocket, sharedInside } from "./gateway.ts"
import type { Server } from "./service-script.ts"
import { sidecarsOf } from "./sidecars.ts"
import { ThrowawayUnavailable } from "./unavailable.ts"

type Surroundings = {
  readonly dir: string
  readonly engine: string
  readonly signal: AbortSignal
  readonly standIn: StandIn
  /** Starts the network that the server shares with the bridge to its socket. */
  readonly startNetwork: (image: string, names: readonly string[]) => Promise<SharedNetwork>
}

type Prepared = {
  readonly software: ImageSoftware
  readonly container: Omit<AppliedContainer, "release" | "filesId" | "committed">
}

/** It can be ready only once the bridge reaches it, which an entrypoint's temporary server does not allow. */
export async function startComposeService(
  service: PlacedService,
  server: Server,
  around: Surroundings,
): Promise<Server> {
  const { definition, stored, applied } = service
  const own = join(around.dir, "environment", service.folder)
  const files = join(own, "files")
  const { software, container } = await prepare(service, files, around).catch((error: unknown) => {
    throw new ThrowawayUnavailable(`the ${server.title} cannot start: ${errorText(error)}`)
  })
  const image = officialImageOf(definition)
  const getsCopy = applied !== undefined && !stored && definition.engine === "postgresql"
  // The roles of a copy have no passwords, and without a configuration the administrator may have none either.
  const isOpen = getsCopy || (!applied && container.login?.password === "")
  const volumes = software.volumes.flatMap((at) => {
    const source = stored && join(stored.data, volumeName(software, at))
    return source && existsSync(source) ? { source, at, writable: true } : []
  })
  const mounts = [
    ...volumes,
    ...fileMounts(files, container).filter(({ at }) => !(getsCopy && isInitScript({ target: at }))),
    ...(getsCopy ? await mountsForCopy(service, server, join(own, "init")) : []),
  ]
  if (definition.engine)
    await symlink(declaredSocket, join(server.folder, engineOf(definition)?.socket ?? ""))
  const [sidecars, name] = [await sidecarsOf(around), randomUUID()]
  const id = await sidecars.startCompose(name, {
    image: software.id,
    settings: { ...container, env: { ...container.env, ...(isOpen && image?.withoutPassword) } },
    options: container.options,
    volumes: software.volumes.filter((at) => !volumes.some((one) => one.at === at)),
    tmpfs: tmpfsOf(container),
    mounts,
    network: await around.startNetwork(software.id, container.names),
  })
  const containers = await containersOf({ agentDir: around.dir, engine: async () => around.engine })
  const run = (command: readonly string[], env = {}): Promise<string> =>
    text(containers.exec(name, command, AbortSignal.any([around.signal, AbortSignal.timeout(180_000)]), env))
  const { healthCommand = [], login, names } = container
  const variables = login && loginVariables(login, definition.port, names[0] ?? "")
  const client = ["sh", "-c", `printf '%s\\n' "$SQL" | { ${image?.query}; }`]
  return {
    ...server,
    lastOutput: () => sidecars.lastOutput(id),
    ...(image && {
      // The container may have ended, which its last output then explains.
      async responds() {
        const probe = ["sh", "-c", `(${image.scripts.probe}) >&2 && echo ready`]
        return (await run(probe, variables).catch(() => "")) !== ""
      },
    }),
    // The check of a database may initiate its replica set.
    ...(image &&
      healthCommand.length > 0 && {
        finishStart: async () => void (await run(healthCommand).catch(() => "")),
      }),
    ...(image?.query && { query: (SQL: string) => run(client, { ...variables, SQL }) }),
  }
}

/** Without the settings of a region, missing values have the stand-in that the release's containers get. */
async function prepare(
  service: PlacedService,
  files: string,
  { dir, engine, signal, standIn }: Surroundings,
): Promise<Prepared> {
  const { definition, applied, software: known, release, container } = service
  if (applied && known?.kind === "image") {
    await copyReadable(applied.files, files)
    return { software: known, container: applied.container }
  }
  if (!release || !container)
    throw new Error("it has no storage on this server, and no release was given for it")
  const settings = settingsFrom(definition, { container, env: release.env }, standInPassword, standIn)
  const software = await findComposeImage(
    { agentDir: dir, engine: async () => engine },
    { definition, settings, release, signal },
  )
  const find = commitFiles(release.artifactsIn, release.digest)
  await writeFiles(files, settings, find)
  const { fileAt } = await readCommitted(settings, find)
  const login = officialImageOf(definition)?.loginOf(startOf(settings, software.env ?? {}, fileAt))
  return { software, container: { ...settings, login } }
}

/**
 * A copy of PostgreSQL's data already has what the init scripts created, so one of ours replaces them. The copy needs
 * the server's log, and a folder in which the server can write files.
 */
async function mountsForCopy(
  { folder }: PlacedService,
  server: Server,
  init: string,
): Promise<readonly BindMount[]> {
  const shared = `${sharedInside}/${folder}`
  const settings = {
    ...{ logging_collector: "on", log_destination: "stderr", log_directory: shared, log_filename: "log" },
    ...{ log_file_mode: "0644", log_rotation_age: "0", log_rotation_size: "0" },
    ...{ fsync: "off", autovacuum: "off", full_page_writes: "off", max_wal_size: "256MB" },
  }
  const script = join(init, "settings.sql")
  await mkdir(init)
  await writeFile(
    script,
    Object.entries(settings)
      .map(([name, value]) => `ALTER SYSTEM SET ${name} = '${value}';\n`)
      .join(""),
  )
  await Promise.all([chmod(init, 0o755), chmod(script, 0o644)])
  return [
    { source: init, at: initFolder, writable: false },
    { source: server.folder, at: shared, writable: true },
  ]
}
