// Changes a proposal after a run of it.
import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { singleWriterFile } from "../trial/place-writes.ts"
import { plainPortOf, secureRouteTo } from "./entry.ts"
import { type Proposal, withData, withDeclaration } from "./proposal.ts"
import type { ProductRun } from "./run-product.ts"
import type { Service } from "./services.ts"
import { releaseAnswer } from "./table.ts"

/** `isGuess`: it stays only if the next run gets further. */
export type Correction = { readonly proposal: Proposal; readonly because: string; readonly isGuess?: true }

export type Evidence = ProductRun & {
  readonly proposal: Proposal
  readonly services: readonly Service[]
  readonly domain: string | undefined
  /** Some value that only the owner has is unset. */
  readonly hasOpenValues: boolean
  /** The services whose roles the owner has chosen. */
  readonly chosen: readonly string[]
}

type Rule = (evidence: Evidence) => Correction | undefined

/** The first change that calls for another run. */
export const correctionOf = (evidence: Evidence): Correction | undefined =>
  [unkeptData, otherRole, otherScheme, missingTables, standIns, failedRelease].reduce<Correction | undefined>(
    (found, rule) => found ?? rule(evidence),
    undefined,
  )

const unkeptData: Rule = ({ proposal, unkept = [], services }) => {
  const added = unkept.filter(
    ({ service = "", path }) =>
      services.some(({ name }) => name === service) &&
      !JSON.stringify(proposal.services[service]?.data ?? []).includes(`"${path}"`),
  )
  if (added.length === 0) return undefined
  return {
    proposal: added.reduce(
      (sofar, { service = "", path, isFile }) => withData(sofar, service, isFile ? { file: path } : path),
      proposal,
    ),
    because: `no volume keeps ${added.map(({ path }) => path).join(", ")}, so the file does`,
  }
}

const otherRole: Rule = ({ proposal, failure, workers = [], services, chosen }) => {
  const { container = "", end } =
    (failure?.stage === "start" ? failure : workers.find((one) => one.end)) ?? {}
  const [declared, service] = [proposal.services[container], services.find(({ name }) => name === container)]
  if (!declared || !service || declared.once || container === proposal.entry || chosen.includes(container))
    return undefined
  if (end === "finished")
    return {
      proposal: withDeclaration(proposal, container, { role: "instance", once: true }),
      because: `${container} ends by itself`,
      isGuess: true,
    }
  return end === "silent" && service.published.length === 0 && !/^healthcheck$/m.test(service.text)
    ? {
        proposal: withDeclaration(proposal, container, { role: "worker" }),
        because: `${container} listens on no port, so it may be a worker`,
        isGuess: true,
      }
    : undefined
}

/** A proxy's files may be templates, or be written when it starts. */
const otherScheme: Rule = ({ proposal, failure, front, services, domain }) => {
  const entry = services.find(({ name, kind }) => name === proposal.entry && kind === "proxy")
  const { tls, port, ...others } = proposal.services[entry?.name ?? ""] ?? { role: "none" }
  if (!entry || !failure || port === undefined) return undefined
  const isSilent = failure.end === "silent" && failure.container === entry.name
  if (!isSilent && (tls || !front?.location?.startsWith("https:") || !entry.ports.includes(443)))
    return undefined
  const route = tls ? { port: plainPortOf(entry) } : secureRouteTo(entry, domain)
  return {
    proposal: { ...proposal, services: { ...proposal.services, [entry.name]: { ...others, ...route } } },
    because: `${entry.name} may expect ${tls ? "plain HTTP" : "TLS"}`,
    isGuess: true,
  }
}

const missingTables: Rule = ({ proposal, failure, tables, browserLog = "" }) => {
  const [release, ...otherReleases] = proposal.otherReleases
  const isMissing = diagnose(failure?.log ?? browserLog)?.cause?.kind === "missing-table"
  const hasFailed = failure?.stage === "release" && !proposal.isReleaseDeclared
  if (release === undefined || !(isMissing || hasFailed || (tables?.after === 0 && !failure)))
    return undefined
  return {
    proposal: { ...proposal, release, otherReleases },
    because: `it may need the migration ${releaseAnswer(release)}`,
    isGuess: true,
  }
}

const standIns: Rule = ({ proposal, failure, hasOpenValues }) =>
  failure &&
  hasOpenValues &&
  !proposal.needsStandIns &&
  ["release", "start", "page"].includes(failure.stage) &&
  diagnose(failure.log)?.cause?.kind !== "missing-table"
    ? {
        proposal: { ...proposal, needsStandIns: true },
        because: "it may need the values that only you have, so they get stand-ins",
        isGuess: true,
      }
    : undefined

const failedRelease: Rule = ({ proposal, failure }) =>
  (failure?.stage === "release" || failure?.stage === "repeat") && !proposal.isReleaseDeclared
    ? {
        proposal: { ...proposal, release: undefined },
        because: `${releaseAnswer(proposal.release)} fails, so it is removed`,
      }
    : undefined

/** What a run has shown, and what needs no further one. `mayLimitCopies`: the owner has not answered that question. */
export function withObservations(proposal: Proposal, run: ProductRun, mayLimitCopies: boolean): Proposal {
  const { tables, hasSqlite, needsToRunAlone, dataFiles = [] } = run
  const createsTables = (tables?.after ?? 0) > (tables?.before ?? 0)
  // A file with an identifier in its name is written once.
  const file = mayLimitCopies
    ? singleWriterFile(
        dataFiles.filter(
          (path) =>
            /\.(json|ya?ml|csv|txt)$/.test(path) && !/static|assets|dist|caddy|[\da-f]{8}/i.test(path),
        ),
      )
    : undefined
  return {
    ...proposal,
    hasSqlite,
    release: proposal.release ?? (createsTables && !proposal.isReleaseDeclared ? "atStart" : undefined),
    singletonBecause:
      proposal.singletonBecause ??
      (needsToRunAlone
        ? "a second one does not start beside the first"
        : file && `two could overwrite each other's changes to files such as ${file}`),
  }
}
