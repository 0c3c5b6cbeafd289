import { spawn } from "node:child_process"
import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { AppName } from "../core/model/ids.ts"
import type { JobSpec, JobVariables } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import type { Builder, BuildSpec, BuildVariables } from "../ports/builder.ts"
import type { NodeRuntimes } from "../ports/node-runtimes.ts"
import { walk } from "./artifacts.ts"
import { configVariables } from "./config-variables.ts"
import { failingLine, type LogFile } from "./log-file.ts"
import type { PackageCache } from "./package-cache.ts"
import { SecretMask } from "./secret-mask.ts"
import { packageSite } from "./static-site/package-site.ts"
import { chownToConfinedUser } from "./workspace-owner.ts"

type BuildContext = {
  readonly builder: Builder
  readonly runtimes: NodeRuntimes | undefined
  readonly hasArtifacts: boolean
  readonly packages: PackageCache
  /** The path of the commit's tar archive. */
  readonly source: string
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
    source,
    workspace,
    log,
    logFile,
    priority,
  }: BuildContext,
  signal: AbortSignal,
): Promise<JobOutcome> {
  const [tree, scratch] = [join(workspace, "tree"), join(workspace, "scratch")]
  await mkdir(tree)
  await mkdir(scratch)
  await untar(source, tree)
  const site = spec.static === undefined ? undefined : siteOf(spec.static, await walk(tree))
  const { variables, secrets = {} } = variablesOf(spec)
  // An image brings its own runtime.
  const isImage = spec.dockerfile !== undefined
  const runtime =
    isImage && spec.command === undefined
      ? undefined
      : await runtimes?.forBuild(
          { app, tree, folder: spec.folder, variables: variables ?? {}, hasArtifacts },
          signal,
        )
  if (runtime?.kind === "failed") return runtime
  if (runtime) log.write(Buffer.from(`immunity: using Node ${runtime.version}, because ${runtime.because}\n`))
  const packages = await cache.find(tree, spec, variables, runtime?.version)
  if (packages && (await cache.restore(app, packages, tree, workspace)))
    log.write(
      Buffer.from(
        `immunity: reusing ${packages.folder} from the previous build because the lock file is unchanged\n`,
      ),
    )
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
    command: spec.command,
    output: spec.output,
    dockerfile: spec.dockerfile,
    network: spec.network,
    timeout: spec.timeout,
    priority,
    variables,
    secrets,
    site,
  }
  const built = await builder.build(request, log.write, signal)
  if (built.kind === "built") {
    if (packages) await cache.save(app, packages, built.digest)
    return runtime && !isImage ? { ...built, node: runtime.version } : built
  }
  // An engine's error may quote the build's output, which has not passed through the log.
  const reason = new SecretMask(Object.values(secrets)).replace(built.because)
  const because = `${reason}: ${await failingLine(logFile, app)}`
  return { kind: "failed", because: `${because}${offline(spec, because)}` }
}

const siteOf = (root: string, sources: readonly string[]): BuildSpec["site"] => ({
  root,
  addServer: (output) => packageSite(output, root, sources),
})

function variablesOf({ env, configuration, secrets = [] }: JobVariables): BuildVariables {
  const all = Object.entries({ ...env, ...configVariables(configuration) })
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
