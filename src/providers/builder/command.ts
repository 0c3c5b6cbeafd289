import { realpath } from "node:fs/promises"
import { join, sep } from "node:path"
import type { BuildSpec } from "../../ports/builder.ts"
import type { Sandbox } from "../../ports/sandbox.ts"
import { networkEnvironment } from "./network-environment.ts"

export type CommandParts = { readonly sandbox: Sandbox; readonly path: string }
type CommandResult = { readonly output: string } | { readonly failed: string }

/** The earliest date that ZIP files, such as wheels and JARs, can store in every time zone. */
const zipEpoch = Date.UTC(1980, 0, 2)

export const describeTimeout = (step: string, { timeout, priority }: BuildSpec): string =>
  `${step} timed out after ${timeout / 1_000}s; increase build.timeout if it needs longer` +
  (priority === "low" ? ", or start Immunity with --job-priority normal if the server is busy" : "")

/** Runs the build's command, confined; returns the real path of its output, or why there is none. */
export async function runCommand(
  parts: CommandParts,
  spec: BuildSpec,
  log: (chunk: Uint8Array) => void,
  signal: AbortSignal,
): Promise<CommandResult> {
  if (spec.command !== undefined) {
    await spec.prepare?.()
    const outcome = await parts.sandbox.run(
      {
        command: spec.command,
        cwd: spec.workspace,
        jobFolder: spec.jobFolder,
        env: {
          ...(spec.network === "allowed" ? networkEnvironment(process.env) : {}),
          CI: "true",
          // Artifacts do not keep modification times. With this, Python validates its bytecode by content.
          SOURCE_DATE_EPOCH: String(Math.floor(Math.max(spec.origin?.committedAt ?? 0, zipEpoch) / 1_000)),
          ...spec.variables,
          ...spec.secrets,
          PATH: [spec.tools ?? [], spec.path ?? parts.path].flat().join(":"),
          HOME: spec.scratch,
          TMPDIR: spec.scratch,
          IMMUNITY_COMMIT: spec.commit,
        },
        timeout: spec.timeout,
        priority: spec.priority,
        network: spec.network,
      },
      log,
      signal,
    )
    if (outcome.kind === "timed-out") return { failed: describeTimeout("the build", spec) }
    if (outcome.kind === "killed") return { failed: `the build was killed by ${outcome.signal}` }
    if (outcome.code !== 0) return { failed: `the build failed with exit code ${outcome.code}` }
  }
  const result = await locateOutput(spec)
  if ("output" in result) await spec.finish?.(result.output)
  return result
}

async function locateOutput(spec: BuildSpec): Promise<CommandResult> {
  try {
    // The real path, since a build may replace the folder by a link to another folder of this server.
    const workspace = await realpath(spec.workspace)
    const output = await realpath(join(workspace, spec.output))
    if (output === workspace || output.startsWith(workspace + sep)) return { output }
    return {
      failed: `build.output ${spec.output} is outside the workspace; use a folder inside the repository`,
    }
  } catch {
    const fix = spec.site ? "; set static to the folder that the build writes" : ""
    return { failed: `the build did not create the folder ${spec.output}${fix}` }
  }
}
