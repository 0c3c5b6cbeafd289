import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { copiedData } from "./copied-data.ts"
import type { Needs, Report } from "./description.ts"
import { databaseFolder } from "./folders.ts"
import { type Plan, variablesToSet } from "./plan.ts"
import { productionFile } from "./production-env.ts"
import type { Project } from "./project.ts"
import type { Choice } from "./trial/choice.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist, configurationLines } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"
import { declaredUses, externalUses, withoutDeclaredVariables } from "./variables/declarations.ts"
import type { OwnAddress } from "./variables/own-address.ts"

const enableBrowserCheck = `to check pages in a browser before each release, ${installBrowser}; then add "browser: { pages: [/] }" to immunity.yaml`

type Place = {
  readonly app: string
  /** The working folder, and the root of its build. */
  readonly own: Project
  readonly project: Project
  readonly address: OwnAddress
  /** The owner's values. */
  readonly given?: Readonly<Record<string, string>> | undefined
  readonly isNew: boolean
}

/** What the user must know about a file without `compose`. */
export function reportOn(
  { plan, verdict, remarks }: Choice,
  { app, own, project, address, given = {}, isNew }: Place,
): Report {
  const catalog = catalogOf(scopeOf(project, plan), plan)
  const configuration = [
    ...configurationLines(plan, catalog, address).filter(({ name }) => !(name in given)),
    ...Object.entries(given).map(([name, value]) => ({
      name,
      value,
      comment: "your own value",
      isSecret: true,
    })),
  ]
  const ofNewFile = (lines: readonly string[]): readonly string[] => (isNew ? lines : [])
  return {
    ...{ app, verdict, configuration },
    needs: needsOf(plan, own, configuration.length > 0),
    remarks: [
      ...remarks,
      ...ofNewFile([
        ...(plan.release === undefined ? [] : [whatIsCopied(plan)]),
        ...checklist(plan, catalog, verdict?.kind === "works"),
      ]),
    ],
    notes: [
      ...(verdict?.kind === "unconfirmed" ? [] : (plan.leftOut ?? [])),
      ...plan.notes,
      ...ofNewFile([
        ...(plan.doubts ?? []),
        ...(plan.isFrontend && "problem" in findBrowser() ? [enableBrowserCheck] : []),
      ]),
    ],
  }
}

function whatIsCopied(plan: Plan): string {
  const copied = copiedData(plan)
  return "what" in copied
    ? `Each migration is first tried on a copy of ${copied.what}, and a snapshot from before it stays on the server for 7 days. To turn that off, remove release.copy.`
    : `Migrations get no trial and no snapshot, because ${copied.notCopiedBecause}. If that changes, set release.copy to true.`
}

function needsOf(plan: Plan, own: Project, hasLines: boolean): Needs {
  const { buildConfig = [], variables } = withoutDeclaredVariables(plan)
  const services = externalUses(plan)
  const hasVariables = hasLines || variablesToSet({ ...plan, services, variables }).length > 0
  // An address in one of these files would replace the service in every region.
  const existing =
    declaredUses(plan).length > 0
      ? undefined
      : [".env.production", ".env", ".env.local"].find((name) => own.read(name) !== undefined)
  const secondDatabase = !needsSecondDatabase(plan)
    ? undefined
    : services.length > 0
      ? "the variables of a second database, since the sandbox does not get production's"
      : "if it has a database server, a second one, since the sandbox does not get production's"
  const comment =
    buildConfig.length > 0
      ? `the build reads ${buildConfig.join(", ")}`
      : hasVariables
        ? undefined
        : "if it needs variables"
  const source = hasVariables || existing === undefined ? productionFile : `${existing} --production-only`
  const isNeeded =
    hasVariables || existing !== undefined || buildConfig.length > 0 || secondDatabase !== undefined
  return { imported: isNeeded ? { source, comment } : undefined, secondDatabase }
}

/** Whether the sandbox may use production's database, unless it gets variables of its own. */
function needsSecondDatabase(plan: Plan): boolean {
  const { release, processes = [], data = [], worker } = plan
  const services = externalUses(plan)
  const hasSandbox = !worker && plan.singleton?.scope !== "server" && !services.some(({ isFixed }) => isFixed)
  const hasSqlite = plan.hasSqlite || data.some((folder) => folder.endsWith(databaseFolder))
  const mayUseServer = (release !== undefined && !hasSqlite) || processes.length > 0
  return hasSandbox && (services.length > 0 || (mayUseServer && declaredUses(plan).length === 0))
}
