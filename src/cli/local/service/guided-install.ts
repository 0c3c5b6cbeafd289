// `immunity service install` at a terminal: everything that a server needs before its first application.
import { existsSync, lstatSync, symlinkSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import { acceptsConnections } from "../../../data/services/probe.ts"
import { foldersIn } from "../../../installation/folders.ts"
import { pendingRestoreIn } from "../../../installation/locations.ts"
import { canListen } from "../../../lib/can-listen.ts"
import { dataDir } from "../../../lib/data-folder.ts"
import { errorText } from "../../../lib/error-text.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line } from "../../../lib/terminal.ts"
import { askText, askYesOrNo, untilAccepted } from "../../prompts.ts"
import { isOrdinaryServer, printNextStep, recover } from "../backup/recover.ts"
import { reportDomain } from "./dashboard-domain.ts"
import { askForEssentials } from "./essentials.ts"
import { locationProblem } from "./hidden-paths.ts"
import { missingPrograms, offerPrograms } from "./programs.ts"
import { installService, systemInstallation } from "./service.ts"

/** An upgrade moves this link, so the units name it. */
const link = "/usr/local/bin/immunity"
const webPorts = [80, 443]
const startSeconds = 120

/** It can be repeated at any time, and then asks only for what is still missing. */
export async function installWithQuestions(): Promise<void> {
  const { settings, isInstalled, hasSystemd } = systemInstallation()
  if (!hasSystemd || settings.joined || locationProblem(settings)) return installService({})
  const [{ dir, program }, port] = [settings, Number(settings.port)]
  if (!isInstalled && !(await canListen(port)))
    throw new Stop(
      exit.refused,
      `port ${port} is in use. If immunity serve is running, stop it and run immunity agent stop; otherwise choose another with --port`,
    )
  await offerPrograms()
  if (!lstatSync(link, { throwIfNoEntry: false })) {
    symlinkSync(program, link)
    line(`linked ${link} to ${program}`)
  }
  const recovery = isInstalled ? "none" : await offerRecovery(dir)
  if (recovery === "needs-options") return
  const arePortsTaken = !isInstalled && !(await areWebPortsFree())
  await installService(isInstalled || arePortsTaken ? {} : { listen: webPorts.map((one) => `:${one}`) })
  await waitForControlPlane(port)

  const url = `http://127.0.0.1:${port}`
  const skipped = await askForEssentials({ dir, url })
  line()
  line(`Immunity is running. To open its dashboard at ${url}, run on your own computer:`)
  line(`  ssh -N -L ${port}:127.0.0.1:${port} ${process.env.SUDO_USER ?? "root"}@THIS-SERVER`)
  await reportDomain(dir, settings.port, true)
  const warnings = [
    ...(await missingPrograms()).map(({ title, purpose }) => `${title} is missing; install it ${purpose}.`),
    ...skipped.map((consequence) => `${consequence} To change that, repeat this command.`),
    arePortsTaken && "Another program uses port 80 or 443. Stop it before you give an application a domain.",
    dataDir() !== dir && `Your commands use the data folder ${dataDir()}; run: export IMMUNITY_DIR=${dir}`,
  ]
  for (const warning of warnings) if (warning) line(`! ${warning}`, "wait")
  line(
    recovery === "restored"
      ? "Next, point your domains at this server, and follow the start of the applications with: immunity status"
      : "Next, clone your application's repository here, and run in its folder: immunity init",
  )
}

async function offerRecovery(dir: string): Promise<"none" | "restored" | "needs-options"> {
  if (existsSync(foldersIn(dir).store) && !existsSync(pendingRestoreIn(dir))) return "none"
  if (!(await askYesOrNo("Does this replace a lost server?", false))) return "none"
  const key = await untilAccepted(askForKeyFile)
  const rebuilt = await recover({ dir, key }).catch((error: unknown) => {
    throw new Stop(
      error instanceof Stop ? error.code : exit.broken,
      `${errorText(error)}\nNothing was started. Repeat this command, or for more options, first run: immunity restore --key FILE --dir ${dir}`,
    )
  })
  if (!rebuilt || isOrdinaryServer(rebuilt)) return "restored"
  printNextStep(rebuilt, dir)
  return "needs-options"
}

async function askForKeyFile(): Promise<string> {
  const file = await askText("The file with its recovery key, such as /root/recovery-key")
  // The input is not repeated, because it may be the key itself.
  if (!existsSync(file))
    throw new Stop(
      exit.usage,
      "there is no such file; save the key on this server, and enter the file's path",
    )
  return file
}

const areWebPortsFree = async (): Promise<boolean> =>
  (await Promise.all(webPorts.map((port) => canListen(port, "0.0.0.0")))).every(Boolean)

async function waitForControlPlane(port: number): Promise<void> {
  for (let seconds = 0; seconds < startSeconds; seconds++) {
    if (await acceptsConnections(port)) return
    await setTimeout(1_000)
  }
  throw new Stop(
    exit.broken,
    `the control plane did not open port ${port} within ${startSeconds} seconds; for the cause, run: journalctl --unit immunity`,
  )
}
