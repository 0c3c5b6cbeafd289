import { existsSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { readPolicy } from "../../config/read-policy.ts"
import { evolve } from "../../core/evolve.ts"
import { decodeText } from "../../core/model/decode-text.ts"
import type { Policy } from "../../core/model/policy.ts"
import { emptyApplication } from "../../core/state/empty-application.ts"
import { newestPolicy } from "../../core/state/newest-policy.ts"
import { storeAt, type Where } from "../../installation/backup.ts"
import { type ComputeFlags, computeOf } from "../../installation/compute-choice.ts"
import { isPlatform, recordedPlatform } from "../../installation/platform-record.ts"
import { workingFiles } from "../../lib/commit-files.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { Diagnosis } from "./diagnosis.ts"

export type PreflightOptions = Where & ComputeFlags & { readonly file?: string }

/** The policies to check, and the findings that say where they come from. */
type Subject = { readonly policies: readonly Policy[]; readonly findings: readonly Diagnosis[] }

const about = "preflight"
const defaultFile = "immunity.yaml"

/**
 * Checks what a release needs from AWS or Kubernetes. With the flags of `serve`, it reads the repository's
 * immunity.yaml; without them, the platform and the applications of the server in the data folder.
 */
export async function preflight(options: PreflightOptions): Promise<readonly Diagnosis[]> {
  const given = computeOf(options)
  // A folder that cannot be read is reported by the other checks.
  const platform = isPlatform(given)
    ? given
    : await recordedPlatform(join(options.dir, "agent")).catch(() => undefined)
  if (platform === undefined) {
    if (options.file === undefined) return []
    throw new Stop(exit.usage, `--file ${options.file} requires --compute aws or kubernetes`)
  }
  const file = options.file ?? (isPlatform(given) && existsSync(defaultFile) ? defaultFile : undefined)
  const { policies, findings } = file === undefined ? await fromStore(options) : fromFile(file)
  const checked =
    platform.kind === "aws"
      ? await (await import("./aws/aws.ts")).awsFindings(platform, policies, isPlatform(given))
      : await (await import("./kubernetes.ts")).kubernetesFindings(platform, policies)
  return [...findings, ...checked]
}

function fromFile(file: string): Subject {
  if (!existsSync(file) || !statSync(file).isFile())
    throw new Stop(exit.usage, `--file must be the path of an immunity.yaml, not "${file}"`)
  const read = readPolicy(decodeText(readFileSync(file)), { file, files: () => workingFiles(file) })
  if ("policy" in read) return checking([read.policy], file)
  const says = `${file} is invalid, so the resources that it names are not checked`
  return { policies: [], findings: [{ about, state: "problem", says, next: `immunity validate ${file}` }] }
}

async function fromStore(where: Where): Promise<Subject> {
  try {
    const policies = await storedPolicies(where)
    return policies.length > 0 ? checking(policies, "the newest valid commit") : without("none was found")
  } catch (error) {
    return without(errorText(error))
  }
}

async function storedPolicies(where: Where): Promise<readonly Policy[]> {
  if (where.db === undefined && !existsSync(where.dir)) return []
  const store = await storeAt(where, true)
  try {
    const policies: Policy[] = []
    for (const name of await store.journal.streams()) {
      const app = (await store.journal.read(name, 0)).reduce(evolve, emptyApplication(name))
      const newest = app.removed ? undefined : newestPolicy(app)
      // Joined servers have platforms of their own.
      const regions = newest?.policy.regions.filter(({ servers }) => servers.includes("local")) ?? []
      if (newest && regions.length > 0) policies.push({ ...newest.policy, regions })
    }
    return policies
  } finally {
    await store.close()
  }
}

function checking(policies: readonly Policy[], source: string): Subject {
  const says = `checks ${policies.map(({ app }) => app).join(", ")} as described in ${source}`
  return { policies, findings: [{ about, state: "note", says }] }
}

function without(reason: string): Subject {
  const says = `no application is checked: ${reason}`
  const next = "name the application's immunity.yaml with --file"
  return { policies: [], findings: [{ about, state: "unknown", says, next }] }
}
