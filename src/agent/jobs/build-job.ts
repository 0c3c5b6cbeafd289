import { spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { mkdir, realpath } from "node:fs/promises"
import { join } from "node:path"
import type { AppName } from "../../core/model/ids.ts"
import { plainValues } from "../../core/state/configuration-payload.ts"
import type { JobOfKind, JobSpec } from "../../core/state/effects.ts"
import type { JobOutcome } from "../../core/state/input.ts"
import { type Checkout, readCommitHeader } from "../../lib/commit-header.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Builder, BuildSpec, BuildVariables } from "../../ports/builder.ts"
import type { NodeRuntimes } from "../../ports/node-runtimes.ts"
import { walk } from "../artifacts/artifacts.ts"
import { configVariables } from "../instances/config-variables.ts"
import { failingLine, type LogFile } from "../logs/log-file.ts"
import type { ManagerStore } from "../node/manager-store.ts"
import { installManagers, type PackageManagers, packageManagersFor } from "../node/package-managers.ts"
import { packageSite } from "../static-site/package-site.ts"
import { createRepository, restoreRepository, withdrawRepository } from "./build-repository.ts"
import { chownToConfinedUser } from "./confine.ts"
import type { PackageCache } from "./package-cache.ts"

type BuildContext = {
  readonly builder: Builder
  readonly runtimes: NodeRuntimes | undefined
  readonly hasArtifacts: boolean
  readonly packages: PackageCache
  readonly managers: ManagerStore
  /** The path of the commit's tar archive. */
  readonly source: string
  /** For an archive that does not describe its commit. */
  readonly checkout?: Checkout
  readonly workspace: string
  readonly log: LogFile
  readonly logFile: string
  readonly priority?: BuildSpec["priority"]
}

/** Unpacks a commit into the workspace and builds its artifact. */
export async function runBuild(
  app: AppName,
  spec: Extract<JobSpec, { kind: "build" }>,
  {
    builder,
    runtimes,
    hasArtifacts,
    packages: cache,
    managers: store,
    source,
    checkout,
    workspace,
    log,
    logFile,
    priority,
  }: BuildContext,
  signal: AbortSignal,
): Promise<JobOutcome> {
  const [tree, scratch, aside] = [join(workspace, "tree"), join(workspace, "scratch"), join(workspace, "git")]
  await mkdir(tree)
  await mkdir(scratch)
  await untar(source, tree)
  const files = await walk(tree)
  const note = (text: string) => log.write(Buffer.from(`immunity: ${text}\n`))
  const { variables = {}, secrets = {} } = variablesOf(spec)
  // An image brings its own runtime.
  const isImage = spec.dockerfile !== undefined || spec.images !== undefined
  const runtime =
    isImage && spec.command === undefined
      ? undefined
      : await runtimes?.forBuild({ app, tree, folder: spec.folder, variables, hasArtifacts }, signal)
  if (runtime?.kind === "failed") return runtime
  if (runtime) note(`using Node ${runtime.version}, because ${runtime.because}`)
  const command = spec.image === undefined ? spec.command : undefined
  const node = runtime?.version ?? process.versions.node
  const managers =
    command === undefined
      ? undefined
      : await packageManagersFor(
          { tree, files, folder: spec.folder, command, variables, node },
          store,
          signal,
        )
  const { provided = [], notes = [] } = managers ?? {}
  for (const text of notes) note(text)
  const tools = provided.length > 0 ? await installManagers(provided, workspace, tree) : undefined
  const head = command === undefined ? undefined : (checkout ?? (await readCommitHeader(source)))
  if (head)
    await createRepository(tree, head, signal).catch((error: unknown) =>
      note(`the build has no Git repository: ${errorText(error)}`),
    )
  const packages = await cache.find(tree, spec, variables, runtime?.version)
  if (packages && !spec.fresh && (await cache.restore(app, packages, tree, workspace)))
    note(`reusing ${packages.folder} from the previous build because the lock file is unchanged`)
  await chownToConfinedUser(tree)
  await chownToConfinedUser(scratch)
  const request: BuildSpec = {
    job: spec.id,
    commit: spec.commit,
    origin: spec.origin,
    image: spec.image,
    workspace: tree,
    scratch,
    jobFolder: workspace,
    path: runtime?.path,
    tools,
    command: spec.command,
    output: spec.output,
    dockerfile: spec.dockerfile,
    target: spec.target,
    images: spec.images,
    fresh: spec.fresh,
    cacheSince: spec.cacheSince,
    cache: { name: app },
    network: spec.network,
    timeout: spec.timeout,
    priority,
    variables,
    secrets,
    site: spec.static === undefined ? undefined : { root: spec.static },
    prepare: () => restoreRepository(tree, aside),
    async finish(output) {
      if (head) await withdrawRepository(tree, output, aside)
      if (spec.static !== undefined) await packageSite(output, spec.static, files)
      // In the artifact, they reach every server that runs the release, without a download at its start.
      const isProject = output === (await realpath(tree)) || existsSync(join(output, "package.json"))
      if (tools && runtime && !isImage && isProject) await installManagers(provided, output, output)
    },
  }
  const built = await builder.build(request, log.write, signal)
  if (built.kind === "built") {
    if (packages) await cache.save(app, packages, built.digest)
    return {
      ...built,
      ...(runtime && !isImage && { node: runtime.version }),
      ...(spec.fresh && { fresh: true }),
    }
  }
  const because = `${built.because}: ${await failingLine(logFile, { app, isImage, isBuild: true })}`
  return { kind: "failed", because: `${because}${offline(spec, because)}${unfetched(managers, because)}` }
}

function variablesOf({ env, configuration, secrets = [], images }: JobOfKind<"build">): BuildVariables {
  // A Compose file only refers to its values, so they need not be valid variables.
  const all = Object.entries({ ...env, ...(images ? plainValues : configVariables)(configuration) })
  return {
    variables: Object.fromEntries(all.filter(([key]) => !secrets.includes(key))),
    secrets: Object.fromEntries(all.filter(([key]) => secrets.includes(key))),
  }
}

/** A hint about network access, where a build may have failed without it. */
const offline = (spec: Extract<JobSpec, { kind: "build" }>, because: string): string =>
  spec.network === "none" &&
  /ENOTFOUND|EAI_AGAIN|ENETUNREACH|resolve host|unreachable|name resolution/i.test(because)
    ? " (builds have no network access by default; set build.network: allowed in immunity.yaml)"
    : ""

/** Why a package manager that the failure mentions was not provided. */
const unfetched = (managers: PackageManagers | undefined, because: string): string =>
  [...(managers?.problems ?? [])]
    .filter(([manager]) => because.includes(manager))
    .map(([, problem]) => ` (${problem})`)
    .join("")

export function untar(file: string, into: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const tar = spawn("tar", ["-x", "--no-same-owner", "-f", file, "-C", into], {
      stdio: ["ignore", "ignore", "pipe"],
    })
    let output = ""
    tar.stderr.on("data", (chunk: Buffer) => {
      output = (output + chunk.toString()).slice(-500)
    })
    tar.on("error", reject)
    tar.on("close", (code) =>
      code === 0
        ? resolve()
        : reject(
            new Error(
              `the source could not be unpacked: ${output.trim()}; check the server's free disk space and permissions`,
            ),
          ),
    )
  })
}
