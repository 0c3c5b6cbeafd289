import { filesBeyond, mayBeRoutine, withoutRoutine } from "../../core/migration/control.ts"
import { byName, type FileChange } from "../../core/migration/observation.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { dataFolderOf, type FileCopies } from "../../data/file-copies.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Run } from "./run-on-copies.ts"

type Context = {
  readonly candidate: InstanceSpec
  readonly control: InstanceSpec | undefined
  readonly files: FileCopies
  /** Runs a release command on equal copies. The data folders in `emptied` have only their databases. */
  readonly runAgain: (instance: InstanceSpec, emptied?: readonly string[]) => Promise<Run>
  readonly report: (progress: string) => void
  readonly signal: AbortSignal
}

/** `routineStores`: the stores that both runs have called. Its other fields hold only what the candidate alone did. */
export type ControlledRun = Pick<Run, "databases" | "files" | "stores"> & {
  readonly routineStores: Run["stores"]
}

/** Removes the routine from a run: whatever the control does too. A control that fails explains nothing. */
export async function runControl(run: Run, context: Context): Promise<ControlledRun> {
  const { control: instance, report } = context
  const isWorthIt =
    run.files.length > 0 ||
    run.stores.some(({ isDatabase }) => !isDatabase) ||
    run.databases.some(mayBeRoutine)
  if (!instance || !isWorthIt) return { ...run, routineStores: [] }
  report("Running the previous release command on an equal copy, to see what both do")
  const control = await attempt(instance, context)
  if (!control) return { ...run, routineStores: [] }
  const databases = byName(control.databases)
  const routineStores = run.stores.filter(
    ({ title, isDatabase }) => !isDatabase && control.stores.some((one) => one.title === title),
  )
  return {
    databases: run.databases.map((change) => withoutRoutine(change, databases.get(change.name))),
    files: await withoutFilesOfReleases(filesBeyond(run.files, control.files), instance, context),
    stores: run.stores.filter((store) => !routineStores.includes(store)),
    routineStores,
  }
}

/**
 * Leaves out the changes that only exchange one release's files for the other's, such as style sheets. A file belongs
 * to a release if that creates the same bytes in an empty folder, which a converted store of users' data never has.
 */
async function withoutFilesOfReleases(
  changes: readonly FileChange[],
  control: InstanceSpec,
  context: Context,
): Promise<readonly FileChange[]> {
  if (changes.length === 0) return []
  context.report("Running both on empty data folders, to see which files belong to the releases")
  const folders = [...new Set(changes.map(({ name }) => dataFolderOf(name)))]
  const own = (await attempt(context.candidate, context, folders))?.contents
  if (!own) return changes
  const replacesFiles = changes.some(({ kind }) => kind !== "created")
  const previous = replacesFiles ? (await attempt(control, context, folders))?.contents : undefined
  const remaining: FileChange[] = []
  for (const change of changes) {
    const { name, kind, content } = change
    const wasOfRelease = async (): Promise<boolean> =>
      previous?.has(name) === true && previous.get(name) === (await context.files.originalContent(name))
    // The content of an uncopied file is its placeholder's, unless the command has replaced it.
    const isOfRelease = kind === "uncopied" ? own.has(name) : content === own.get(name)
    if (!isOfRelease || (kind !== "created" && !(await wasOfRelease()))) remaining.push(change)
  }
  return remaining
}

/** The candidate's run stands, so a failure here must not fail the trial. */
async function attempt(
  instance: InstanceSpec,
  { runAgain, report, signal }: Context,
  emptied?: readonly string[],
): Promise<Run | undefined> {
  try {
    const run = await runAgain(instance, emptied)
    if (run.failure === undefined) return run
    report(`The command ${run.failure}`)
  } catch (error) {
    signal.throwIfAborted()
    report(errorText(error))
  }
  return undefined
}
