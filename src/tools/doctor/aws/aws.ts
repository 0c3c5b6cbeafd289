import type { Policy } from "../../../core/model/policy.ts"
import type { ComputeChoice } from "../../../installation/compute-choice.ts"
import { type Clients, openClients } from "../../../providers/aws/clients.ts"
import { settingsOf } from "../../../providers/aws/names.ts"
import type { Diagnosis } from "../diagnosis.ts"
import { attempt, type Result } from "./attempt.ts"
import { judgeSite } from "./judge-site.ts"
import { permissionResults, unverifiable } from "./permissions.ts"
import { readSite, type Site } from "./read-site.ts"

type AwsChoice = Extract<ComputeChoice, { readonly kind: "aws" }>

/**
 * Checks what the first release of each policy needs from AWS, with reads and dry runs only. `isRequested` is false
 * where the choice is that of a server, whose credentials this shell may lack.
 */
export async function awsFindings(
  choice: AwsChoice,
  policies: readonly Policy[],
  isRequested: boolean,
): Promise<readonly Diagnosis[]> {
  const regions = policies.flatMap(({ app, regions }) =>
    regions.map(({ name, platform }) => ({ app, name, settings: settingsOf(platform) })),
  )
  const sites = regions.flatMap(({ settings, ...site }) => (settings ? [{ ...site, settings }] : []))
  const unmanaged = regions.flatMap(({ app, name, settings }) =>
    of(`${app}/${name}`, settingsProblems(settings?.region, choice)),
  )
  const checked = await Promise.all(
    choice.regions.map(async (region) => {
      const clients = await openClients(region)
      const problem = await accessProblem(clients)
      if (problem) return of(region, [isRequested ? problem : { ...problem, state: "unknown" }])
      const own = sites.filter(({ settings }) => settings.region === region)
      return regionFindings(clients, region, own, choice.owner)
    }),
  )
  return [...unmanaged, ...checked.flat(), { about: "aws", ...unverifiable }]
}

async function regionFindings(
  clients: Clients,
  region: string,
  sites: readonly Site[],
  owner: string | undefined,
): Promise<readonly Diagnosis[]> {
  const findings = [...of(region, await permissionResults(clients, sites, owner))]
  // One site at a time, because a running agent shares the account's API rate.
  for (const site of sites)
    findings.push(...of(`${site.app}/${site.name}`, judgeSite(site, await readSite(clients, site, owner))))
  return findings
}

const of = (subject: string, results: readonly Result[]): readonly Diagnosis[] =>
  results.map((result) => ({ about: "aws", ...result, says: `${subject}: ${result.says}` }))

function settingsProblems(region: string | undefined, { regions }: AwsChoice): readonly Result[] {
  if (region === undefined)
    return [{ state: "problem", says: "it has no aws settings", next: "add the key aws to the region" }]
  if (regions.includes(region)) return []
  const next = `use --aws-regions ${[...regions, region].join()}`
  return [{ state: "problem", says: `it is in ${region}, which this server does not manage`, next }]
}

/** A refusal by IAM shows that AWS is reachable and knows the caller. */
async function accessProblem({ ec2 }: Clients): Promise<Result | undefined> {
  const outcome = await attempt("ec2:DescribeSubnets", ec2.describeSubnets({ MaxResults: 5 }))
  if (outcome.kind === "done" || outcome.kind === "denied") return undefined
  const { kind, code, message } = outcome
  return kind === "rejected" || code === "CredentialsProviderError"
    ? {
        state: "problem",
        says: `this shell has no valid credentials: ${message}`,
        next: "run immunity doctor with the server's credentials: its instance role, AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
      }
    : {
        state: "problem",
        says: `AWS cannot be reached: ${message}`,
        next: "check the Region's name, and this machine's network and proxy settings",
      }
}
