import { causesIn, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { explanationOf } from "../../../agent/diagnosis/remedy.ts"
import { isImage, type Plan } from "../plan.ts"
import { variableNamed } from "../variables/catalog.ts"
import { kindOf } from "../variables/settings.ts"
import { singleWriterFile } from "./place-writes.ts"
import { failureOf } from "./problems.ts"
import { type Coexistence, isBroken, type RunReport, type Site } from "./run-report.ts"
import { type Context, type Step, stopped } from "./trial-state.ts"

/** The result of a read-only run that has served, and of the instances that followed it. */
export function conclude(
  plan: Plan,
  site: Site | undefined,
  { coexistence, log, pagesLog = "", connections, tableCount }: RunReport,
  { app, catalog }: Context,
): Step {
  const { restartFailed, repeatFailed, workerFailed, sharedFiles: [shared] = [] } = coexistence ?? {}
  if (repeatFailed !== undefined) {
    const problem = `its release command works once, but every release runs it, and it fails the second time: ${diagnose(repeatFailed)?.line ?? "no output"}`
    return stopped(plan, problem, repeatFailed)
  }
  if (workerFailed !== undefined) {
    const problem = `its process type ${workerFailed.name} ${workerFailed.because}: ${diagnose(workerFailed.log)?.line ?? "no output"}`
    return stopped(plan, problem, workerFailed.log)
  }
  if (restartFailed !== undefined) {
    const problem = `it runs once, but a new instance fails on the data that the first one left: ${diagnose(restartFailed)?.line ?? "no output"}`
    return stopped(plan, problem, restartFailed)
  }
  const singleton = (coexistence && singletonOf(coexistence)) ?? plan.singleton
  const refused = causesIn(log).find(({ cause }) => cause?.kind === "read-only")
  const broken = site?.otherPages.find(isBroken)
  const reason = diagnose(pagesLog)
  const hostsVariable = plan.variables?.find((name) => kindOf(variableNamed(catalog, name)) === "hosts")
  const notes = [
    broken &&
      `${failureOf(broken)} in the trial, which has no network and no sign-in${reason?.isError ? `: ${reason.line}` : ""}`,
    refused &&
      `it runs, but it logged: ${explanationOf(refused, { app, isImage: isImage(plan), hasPrivateLayer: plan.writable?.includes("/") })}`,
    shared &&
      `it writes ${shared} instead of using $TMPDIR, which counts as drift, so drift is only reported`,
    singleton &&
      `one instance runs at a time, because ${singleton.because}. Requests wait during a restart, and releases are not compared side by side`,
    site?.isInstaller &&
      "its first page is an installer, which the trial does not complete. Complete it before the site is public; it can write only to the folders of run.data",
    site?.redirectsToHttps &&
      "it redirects to HTTPS; give the production region a host, so that it gets a certificate",
    site?.listensEverywhere &&
      "it listens on all interfaces, so clients can bypass the router; make it listen on $HOST or else 127.0.0.1, or allow only the router's ports in your firewall",
    site?.rejectsOtherHosts &&
      `it rejects unknown host names, so each of its domains must be in ${hostsVariable ?? "its list of allowed hosts"}`,
    site?.development &&
      `its image starts a development server: ${site.development.evidence}. Prefer one for production, such as gunicorn`,
    plan.writable?.includes("/") &&
      "it changes files of its image, so each instance gets a private layer, which is discarded with it. If users' files land there, the status says so",
  ].filter((note) => typeof note === "string")
  const drift = shared === undefined ? undefined : "report"
  return {
    kind: "works",
    site,
    connections,
    tableCount,
    log,
    plan: { ...plan, singleton, drift, notes: [...plan.notes, ...notes] },
  }
}

function singletonOf({ secondFailed, dataFiles }: Coexistence): Plan["singleton"] {
  if (secondFailed !== undefined)
    return diagnose(secondFailed)?.cause?.kind === "port-unavailable"
      ? { scope: "server", because: "it also listens on a fixed port" }
      : { scope: "region", because: "a second instance does not start beside the first" }
  const file = singleWriterFile(dataFiles)
  return file === undefined
    ? undefined
    : {
        scope: "region",
        because: `two instances could overwrite each other's changes to files such as ${file}`,
      }
}
