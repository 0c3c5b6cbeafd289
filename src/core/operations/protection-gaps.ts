import type { ConditionOf } from "../conditions/condition.ts"
import { describeScope, sharesSchema } from "../model/database-scope.ts"
import type { RegionName } from "../model/ids.ts"
import type { ProtectionGap } from "../model/migration-trial.ts"
import { unprotectedEntry, withoutEntries } from "../model/protection.ts"
import type { Application, Region } from "../state/application.ts"
import { servedIn } from "../state/places.ts"
import type { ProtectionRecords } from "../state/protection.ts"
import { askedProtection, protectedRegions } from "./check-protection.ts"

const consequences: Readonly<Record<ProtectionGap["lacks"], string>> = {
  copy: "the data cannot be fully copied for a trial or a snapshot",
  trial: "a migration cannot be tried on a copy",
  restore: "a snapshot cannot be restored in place",
}

/** One condition for each region with gaps that are not accepted. */
export function protectionConditions(
  app: Application,
  records: ProtectionRecords,
): readonly ConditionOf<"protection-missing">[] {
  const kind = "protection-missing"
  const isAnnounced = app.alerts?.some(({ subject }) => subject === kind)
  return (askedProtection(app) ? protectedRegions(app) : []).flatMap((region) => {
    const { name } = region
    const record = records.get(name)
    // A restart forgets the results, and must not announce a recovery that nothing has shown.
    if (isAnnounced && !record?.result && !record?.isUnsupported)
      return {
        kind,
        region: name,
        entries: [],
        message: "an earlier check found a gap, and the next one has no result yet",
      }
    const gaps = gapsIn(records, name).filter((gap) => !isAccepted(app, region, gap))
    const entries = [
      ...new Set(
        gaps.map(({ lacks }) => (lacks === "copy" ? unprotectedEntry : `${withoutEntries[lacks]} ${name}`)),
      ),
    ]
    return gaps.length > 0 ? { kind, region: name, entries, message: describeGaps(gaps) } : []
  })
}

/** An agent sees only the regions on its own server, so the databases of the others are compared here. */
export function gapsIn(records: ProtectionRecords, region: RegionName): readonly ProtectionGap[] {
  const own = records.get(region)?.result
  if (!own) return []
  const shared = [...records].flatMap(([name, { result }]): readonly ProtectionGap[] => {
    const elsewhere = result && result.server !== own.server ? result.databases : []
    const database = own.databases.find((one) => elsewhere.some((other) => sharesSchema(one, other)))
    if (!database) return []
    const because = `the region ${name} uses ${describeScope(database)} too, and would lose its writes; give each a database or a schema of its own`
    return [{ lacks: "restore", because }]
  })
  return [...own.gaps, ...shared]
}

export const describeGaps = (gaps: readonly ProtectionGap[]): string =>
  [...Map.groupBy(gaps, ({ lacks }) => lacks)]
    .map(
      ([lacks, all]) =>
        `${consequences[lacks]}, because ${all.map(({ because }) => because).join("; and because ")}`,
    )
    .join(". Also, ")

/** An operator who lets one migration run unprotected has not given up the protection of the next. */
function isAccepted(app: Application, region: Region, { lacks }: ProtectionGap): boolean {
  const declared = askedProtection(app)?.accept ?? []
  if (lacks === "copy") return declared.includes(unprotectedEntry)
  const entry = withoutEntries[lacks]
  const accepted = [...declared, ...(servedIn(app, region)?.accepted ?? [])]
  return accepted.includes(entry) || accepted.includes(`${entry} ${region.name}`)
}
