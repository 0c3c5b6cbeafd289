// Compares a running Compose service with what a release asks of it. A release never restarts it.
import { listOf } from "../../../core/model/format-numbers.ts"
import type { ServiceFacts } from "../../../core/model/services.ts"
import { errorText } from "../../../lib/error-text.ts"
import { containersOf } from "../containers.ts"
import type { ImageSoftware, LocalService, ServiceRecord, Storage } from "../records.ts"
import { provenanceOf } from "./mounted-files.ts"
import { describeWanted, wantedOf } from "./prepare.ts"
import { type AppliedContainer, changedSettings, loginChange, officialImageOf } from "./settings.ts"

type Compared = NonNullable<ServiceFacts["compared"]>

/** `notice`: a difference with which releases continue. */
export type Comparison = Compared & {
  readonly storageId: string | undefined
  readonly notice?: string | undefined
}

/** Undefined unless it is a service of a Compose file. */
export async function compareWithWanted(
  service: LocalService,
  storage: Storage | undefined,
): Promise<Comparison | undefined> {
  const { record } = service
  if (!record.wanted) return undefined
  const subject = { release: record.wanted.release, storageId: storage?.id }
  if (!storage?.container || storage.software.kind !== "image") return subject
  const { container: present, software, definition } = storage
  try {
    const built = definition.compose === "built" ? await builtImageOf(service) : undefined
    const next = await describeWanted(service, built?.env ?? software.env)
    const changed = [
      ...changedSettings(present, next, officialImageOf(definition)),
      ...(built && built.id !== software.id ? ["its image"] : []),
    ]
    const notice = `the release has changed ${listOf(changed)}, but a release never restarts a service. To restart it: ${commandFor(record, "apply")}`
    const conflict = conflictOf(record, present, next)
    return {
      ...subject,
      conflict,
      notice: conflict ? `${conflict.because}. ${conflict.advice}` : changed.length > 0 ? notice : undefined,
    }
  } catch (error) {
    return {
      ...subject,
      notice: `it keeps its settings, and was not compared with the release's: ${errorText(error)}`,
    }
  }
}

async function builtImageOf(service: LocalService): Promise<Pick<ImageSoftware, "id" | "env"> | undefined> {
  const { digest, settings } = wantedOf(service)
  const part = (await provenanceOf(service.agentDir, digest)).parts?.[settings.names[0] ?? ""]
  return part && (await containersOf(service)).image(part)
}

/** Why the release's containers could not reach the service, or could not sign in. */
export function conflictOf(
  record: ServiceRecord,
  present: Pick<AppliedContainer, "login" | "names">,
  next: Pick<AppliedContainer, "login" | "names">,
): Compared["conflict"] {
  const [{ name, region }, apply] = [record.spec, commandFor(record, "apply")]
  const change = loginChange(present.login, next.login)
  if (change === "names")
    return {
      because: `the variables of the service ${name} name another user or database than its data has`,
      advice: `Undo that change. To move the data to the new names instead, an administrator runs on its server: immunity maintenance on ${record.app} --stop --region ${region} && ${commandFor(record, "export", "FILE")} && ${commandFor(record, "import", "FILE")} && immunity maintenance off ${record.app} --region ${region}`,
    }
  if (change === "passwords")
    return {
      because: `the service ${name} has another password than its variables now give`,
      advice: `To restart it with the password of its variables, run: ${apply}. Instances that have another one cannot connect from then on. Otherwise, undo the change.`,
    }
  const missing = next.names.filter((one) => !present.names.includes(one))
  const taken = present.names.filter((one) => record.wanted?.takenNames.includes(one))
  if (missing.length + taken.length === 0) return undefined
  return {
    because:
      missing.length > 0
        ? `the service ${name} does not have the host name ${listOf(missing)} yet`
        : `the service ${name} still has the host name ${listOf(taken)}, which now belongs to another one`,
    advice: `To restart it with its new names, run: ${apply}`,
  }
}

const commandFor = ({ app, spec }: ServiceRecord, verb: string, ...more: readonly string[]): string =>
  ["immunity services", verb, app, spec.name, ...more, "--region", spec.region].join(" ")
