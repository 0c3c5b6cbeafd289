import type { AppView } from "../../api/contract/views.ts"
import { exit } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { send } from "./declared.ts"
import { type ActionOptions, followCommit, timeoutOf, until } from "./follow.ts"
import { client } from "./target.ts"

export type DeployOptions = ActionOptions & {
  readonly hotfix?: boolean
  readonly skipChecks?: boolean
  readonly rebuild?: boolean
}

/** Waits for the build, and then for its rollouts. */
export async function rebuild(
  app: string,
  commit: string | undefined,
  options: DeployOptions,
): Promise<void> {
  const limit = timeoutOf(options.timeout)
  const deadline = Date.now() + limit
  const read = (): Promise<AppView> => client(options).get<AppView>(`/v1/apps/${app}`)
  let view = await read()
  await consent(options, `rebuild the live commit of ${app}`, [
    "its base images are pulled again, and no cached layer or package is used",
    `the result is promoted through ${view.regions.map(({ name }) => name).join(" → ") || "its regions"} as a new release, with the current configuration`,
  ])
  const { hotfix, skipChecks, reason } = options
  const done = await send(options, "deploy", { app, commit, reason, hotfix, skipChecks, rebuild: true })
  if (options.detach) return print(options, done, () => line("accepted"))
  await until(limit, `the rebuild of ${app}`, async () => {
    view = await read()
    return view.rebuild?.state !== "building"
  })
  const { state, commit: name, release, because, job } = view.rebuild ?? {}
  if (release !== undefined) return followCommit(options, app, release, deadline - Date.now())
  print(options, view, () => {
    if (state === "identical")
      line(`The rebuild of ${name} is identical to the live release, so nothing is rolled out.`)
    if (state === "failed")
      line(`The rebuild of ${name} failed: ${because}\nBuild log: immunity logs ${job}`, "bad")
  })
  process.exitCode = state === "identical" ? exit.ok : state === "failed" ? exit.badEnd : exit.running
}
