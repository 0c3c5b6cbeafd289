import { type ConditionOf, ofKind } from "../conditions/condition.ts"
import { dataFolder } from "../model/data-folder.ts"
import { listOf } from "../model/format-numbers.ts"
import type { ServerName } from "../model/ids.ts"
import type { UnkeptFiles } from "../model/unkept-files.ts"
import { type Description, joinSentences, type Situation, withReminder } from "./description.ts"

type Report = UnkeptFiles & { readonly server: ServerName }

const maxNamed = 3

export function unkeptFiles({ conditions }: Situation): Description | undefined {
  const [found] = ofKind(conditions, "files-unkept")
  return found && withReminder({ sentence: found.message, action: found.advice, explains: found })
}

/** The condition for the reports of an application's servers; undefined if there are none. */
export function unkeptFilesCondition(reports: readonly Report[]): ConditionOf<"files-unkept"> | undefined {
  if (reports.length === 0) return undefined
  const running = reports.filter(({ copy }) => !copy)
  const removed = reports.filter(({ copy }) => copy)
  const problem = removed.find(({ copy }) => copy?.problem !== undefined)
  const folders = removed.map(({ server, copy }) => `${copy?.folder} on server ${server}`)
  const message = [
    running.length > 0 &&
      `${some(running.map(({ instance }) => instance))} wrote to ${pathsOf(running)}, which may hold users' data and is not kept: the next release or restart begins without it.`,
    removed.length > 0 && `Files at ${pathsOf(removed)} were not kept when their instance was removed.`,
    problem &&
      `Those of ${problem.instance} could not all be copied, and the rest is lost: ${printable(problem.copy?.problem ?? "")}.`,
  ]
  const advice = [
    ...keysToAdd(running.length > 0 ? running : removed, running.length === 0),
    removed.length > 0
      ? `The copies are in ${some(folders)}; move what you need into the data folders, and delete the copies to end this state.`
      : "When an instance is removed, such files are copied to its server's disk, and this status says where.",
  ]
  return { kind: "files-unkept", message: message.filter(Boolean).join(" "), advice: joinSentences(advice) }
}

function keysToAdd(reports: readonly Report[], mayBeDone: boolean): readonly string[] {
  const service = reports[0]?.service
  const paths = reports.flatMap((report) => (report.service === service ? report.paths : []))
  const key = service === undefined ? "run" : `compose.services.${service}`
  const unlinked = paths.filter(({ isUnlinked }) => isUnlinked).map(({ path }) => printable(path))
  const entries = new Set(paths.filter(({ isUnlinked }) => !isUnlinked).map(entryFor))
  const keep = mayBeDone ? "To keep them in future, immunity.yaml needs" : "To keep it, add to immunity.yaml"
  return [
    ...(entries.size > 0
      ? [
          `${keep}: ${key}: { data: [${[...entries].slice(0, maxNamed).join(", ")}] }`,
          `If it is not needed, list its folder in ${key}.writable instead`,
        ]
      : []),
    ...(unlinked.length > 0
      ? [
          `The application replaces ${some(unlinked)} with a new file, which ${key}.data cannot keep; make it use a folder of its own, and list that folder`,
        ]
      : []),
  ]
}

/** A name that immunity.yaml would reject, as users choose them, is kept through the folder around it. */
function entryFor({ path, isFile }: UnkeptFiles["paths"][number]): string {
  if (new RegExp(dataFolder).test(path)) return isFile ? `{ file: ${path} }` : path
  const folder = path.slice(0, path.lastIndexOf("/"))
  return folder === "" ? printable(path) : entryFor({ path: folder, isFile: false })
}

const pathsOf = (reports: readonly Report[]): string =>
  some(reports.flatMap(({ paths }) => paths.map(({ path }) => printable(path))))

function some(all: readonly string[]): string {
  const names = [...new Set(all)]
  return listOf(
    names.length > maxNamed ? [...names.slice(0, maxNamed), `${names.length - maxNamed} more`] : names,
  )
}

/** The application and its users choose the names of files. */
const printable = (text: string): string => text.replaceAll(/\p{C}/gu, "?").slice(0, 300)
