// Turns a run of a product into a verdict, with advice from the request or the container that has failed.
import { posix } from "node:path"
import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { explanationOf } from "../../../agent/diagnosis/remedy.ts"
import { linesOfContainer, splitLine } from "../../../core/model/compose/logs.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { leftOutOfProduct } from "../left-out.ts"
import { union } from "../plan.ts"
import type { Project } from "../project.ts"
import { judgeSite } from "../trial/judge-site.ts"
import { envFile } from "../variables/catalog.ts"
import { fails, type Verdict } from "../verdict.ts"
import type { Failure, ProductRun } from "./run-product.ts"
import type { Service } from "./services.ts"
import { emptySecrets, openKeys, type Value } from "./values.ts"

export type Circumstances = {
  readonly project: Project
  readonly services: readonly Service[]
  readonly policy: Policy
  /** Those of the reader. */
  readonly warnings: readonly string[]
  readonly isApi: boolean
  readonly values: readonly Value[]
  /** The run had other values than production.env has. */
  readonly isConditional: boolean
  /** The first guessed release command that has failed in an earlier run. */
  readonly failedMigration?: (Failure & { readonly command: string }) | undefined
}

const addMigration = ({ failedMigration: failed }: Circumstances): string =>
  failed
    ? `The migration "${failed.command}" was tried, and ${failed.because} (${diagnose(failed.log)?.line ?? "no output"}). Make it work in the image, and add it to immunity.yaml as release, with service and run`
    : 'Add the command that creates them to immunity.yaml, as in release: { service: api, run: "npm run migrate" }'

/** In an application's log. Without the network, a lookup fails before any connection can be counted. */
const failedLookup = /(EAI_AGAIN|ENOTFOUND) [\w-]+\.\w|Temporary failure in name resolution/

export function judgeProduct(run: ProductRun, circumstances: Circumstances): Verdict {
  const { failure, front, workers = [], unkept = [], tables } = run
  const { project, services, policy, values, isApi } = circumstances
  const open = union(openKeys(values), emptySecrets(values))
  // Without such a secret, pages load, but nobody can sign in.
  const isConditional = circumstances.isConditional || emptySecrets(values).length > 0
  const explain = (problem: string, log: string, container?: string): Verdict => {
    const own = (container && linesOfContainer(log, container)) || log
    const hints = [
      open.length > 0 && `It may need what production.env lacks: ${open.join(", ")}`,
      ...(container ? [] : circumstances.warnings),
      (run.callsNetwork || failedLookup.test(own)) &&
        "It has tried to reach the network, which the trial allows only with --trial-network",
    ]
    return fails([`${problem}${causeIn(own, circumstances)}`, ...hints].filter(Boolean).join(". "), own)
  }
  if (failure?.stage === "build") return fails(failure.because + uncommittedIn(services), failure.log)
  if (failure?.stage === "services") return fails(failure.because, failure.log)
  if (failure) return explain(problemOf(failure), failure.log, failure.container)
  const { kind, evidence } = front?.development ?? {}
  if (kind === "server")
    return fails(
      `it is a development server: ${evidence}. Give the service a command or a target for production`,
    )
  if (kind === "debug")
    return fails(`it runs in debug mode: ${evidence}. Turn that off, such as with DEBUG = False in Django`)
  // Without an account or the network, a bot cannot start.
  const isExcused = (log: string): boolean =>
    (open.length > 0 || Boolean(run.callsNetwork)) &&
    !/^missing-(package|program|file|table)$/.test(diagnose(log)?.cause?.kind ?? "")
  const crashed = workers.find(({ log }) => !isExcused(log))
  if (crashed) return explain(crashed.because, crashed.log, crashed.container)
  if (unkept[0])
    return fails(
      `${unkept[0].service} writes to ${unkept[0].path}, which no volume keeps. Add it to data under compose.services.${unkept[0].service}`,
    )
  if (run.needsToRunAlone)
    return fails("a second instance does not start beside the first. Set strategy: recreate in each region")
  if (tables?.after === 0 && tables.isUsed)
    return fails(`it runs, but its database has no tables. ${addMigration(circumstances)}`)
  const { containers = [] } = policy.run.compose ?? {}
  const lasting = containers.filter(({ role, runsOnce }) => role === "instance" && !runsOnce)
  const started = [
    ...lasting.map(({ name }) => name),
    ...(policy.processes ?? []).map(({ name }) => name),
  ].filter((name) => !workers.some(({ container }) => container === name))
  return judgeSite(
    {
      ...{ front, isApi, recording: run.recording },
      isSplit: lasting.filter(({ name }) => services.find((one) => one.name === name)?.hasCode).length > 1,
      leftOut: leftOutOfProduct(project, services, policy, front?.isHtml ?? true),
      explain: (problem) => explain(problem, run.browserLog ?? ""),
    },
    {
      isConditional,
      evidence: [`${started.join(", ")} kept running`],
      notTried: [
        ...workers.map(
          ({ container, log }) =>
            `${container}, which stops without the network or your credentials: ${diagnose(log)?.line ?? "no output"}`,
        ),
        ...(open.length > 0 ? [`what needs ${open.join(", ")}`] : []),
        ...(front ? ["uploading a file"] : []),
      ],
    },
  )
}

/** An env file is left out, because `init` gives the build one. */
function uncommittedIn(services: readonly Service[]): string {
  const paths = services.flatMap(({ dockerfile }) =>
    (dockerfile?.missing ?? []).flatMap((source) =>
      envFile.test(source) ? [] : posix.join(dockerfile?.context ?? "", source),
    ),
  )
  return paths.length > 0
    ? `. A build gets only committed files, which do not include ${union(paths).join(" or ")}. Create what the image needs in its Dockerfile, or mount it`
    : ""
}

function problemOf({ stage, because }: Failure): string {
  if (stage === "release") return `the release command ${because}`
  if (stage === "repeat")
    return `the release command works once, but every release runs it, and the second time it ${because}`
  return stage === "restart"
    ? `it runs once, but not again on the data that it has left: ${because}`
    : because
}

/** The line of the log that names the cause, with its container and any remedy. */
function causeIn(log: string, circumstances: Circumstances): string {
  const { app } = circumstances.policy
  const diagnosis = diagnose(log)
  if (!diagnosis?.isError) return ""
  const { line, cause } = diagnosis
  const { container } = splitLine(log.split("\n").findLast((one) => one.includes(line.slice(0, 60))) ?? "")
  const quoted = `. ${container ?? "It"} logs: `
  const own = {
    "missing-variable": `Set it in production.env, as ${container ?? "SERVICE"}.${cause?.kind === "missing-variable" ? cause.name : ""}=VALUE`,
    "missing-table": addMigration(circumstances),
    "database-unreachable":
      "Correct the database's address in production.env; its host is the name of its service",
    "rejected-host": `Add ${(cause?.kind === "rejected-host" && cause.host) || "the domain"} to the hosts that the application allows. They must include the domain, and any name that a health check or another container uses, such as localhost`,
  } as Readonly<Record<string, string>>
  const remedy = own[cause?.kind ?? ""]
  return (
    quoted +
    (remedy
      ? `${line.replace(/\.$/, "")}. ${remedy}`
      : explanationOf(diagnosis, { app, isGroup: true, isImage: true })
    ).replace(/\.$/, "")
  )
}
