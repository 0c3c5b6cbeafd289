// The settings that a server in production needs. Each has a command of its own too, whose code these questions call.
import { randomUUID } from "node:crypto"
import { hostname } from "node:os"
import { sshTarget } from "../../../data/backup/key.ts"
import { readSettings } from "../../../data/backup/settings.ts"
import { alertChannels, alertName, alertTargets } from "../../../installation/alert-channels.ts"
import { dashboardDomainOf } from "../../../installation/dashboard-domain.ts"
import { foldersIn, webhookSecretIn } from "../../../installation/folders.ts"
import { writeSecret } from "../../../installation/secret-files.ts"
import { webhookKey } from "../../../installation/webhooks.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line } from "../../../lib/terminal.ts"
import { channels } from "../../../providers/notify/index.ts"
import { readAccount } from "../../../router/acme/account.ts"
import { askChoice, askSecret, askText, askYesOrNo, untilAccepted } from "../../prompts.ts"
import { accessIn } from "../access/editing.ts"
import { setReading, setUser } from "../access/users.ts"
import { setDestination } from "../backup/backups.ts"
import { letsEncrypt, openAccount, termsOf } from "../certificate-account.ts"
import { certificateFolder } from "../certificates.ts"
import { setDomain } from "./dashboard-domain.ts"

/** `url`: that of the dashboard. */
type Server = { readonly dir: string; readonly url: string }

type Essential = {
  /** What follows if it is skipped; absent if that needs no warning. */
  readonly without?: string
  readonly isSet: (server: Server) => boolean | Promise<boolean>
  readonly ask: (server: Server) => Promise<void>
}

const essentials: readonly Essential[] = [
  {
    without: "No certificates are requested, so sites have no HTTPS unless you add your own.",
    isSet: async (server) => (await readAccount(certificateFolder(server))) !== undefined,
    ask: askForCertificates,
  },
  {
    without: "No backups are taken, so the data would be lost with this server.",
    isSet: async ({ dir }) => (await readSettings(foldersIn(dir).agent)) !== undefined,
    ask: askForBackups,
  },
  {
    without: "Nobody is notified of a rollback or an outage, unless you add notify to immunity.yaml.",
    isSet: ({ dir }) => Object.keys(alertTargets(dir)).length > 0,
    ask: askForAlerts,
  },
  {
    without: "The dashboard has no users, so only the server's token signs in.",
    isSet: hasUsers,
    ask: askForUser,
  },
  {
    // Without users, nobody could sign in there.
    isSet: (server) => Boolean(accessIn(server).domain) || !hasUsers(server),
    ask: askForDomain,
  },
]

function hasUsers(server: Server): boolean {
  const { people, provider } = accessIn(server)
  return people.length > 0 || provider !== undefined
}

/** Asks only for what is not set, so it replaces nothing. Returns the consequences of what was skipped. */
export async function askForEssentials(server: Server): Promise<readonly string[]> {
  const skipped: string[] = []
  for (const { without, isSet, ask } of essentials) {
    if (!(await isSet(server))) await untilAccepted(() => ask(server))
    if (without !== undefined && !(await isSet(server))) skipped.push(without)
  }
  return skipped
}

async function askForCertificates({ dir }: Server): Promise<void> {
  const mail = await askText("Your email address, for HTTPS certificates (empty: skip)")
  if (mail && (await askYesOrNo(`Accept the terms of Let's Encrypt${await termsOf(letsEncrypt)}?`, false)))
    await openAccount({ dir, mail, acceptTerms: true })
}

async function askForBackups({ dir }: Server): Promise<void> {
  const destination = await askText(
    "Where should backups go? s3:HOST/BUCKET, sftp:USER@HOST:PATH or /FOLDER (empty: skip)",
  )
  if (!destination) return
  const credentials = destination.startsWith("s3:") && {
    AWS_ACCESS_KEY_ID: await askText("The bucket's access key ID"),
    AWS_SECRET_ACCESS_KEY: await askSecret("The bucket's secret key"),
  }
  const sshKey =
    sshTarget(destination) && (await askText("The file with the SSH key (empty: root's own key)"))
  await setDestination(destination, { dir, ...(sshKey && { sshKey }) }, { ...process.env, ...credentials })
  await askText("Save the recovery key, and then press Enter")
}

async function askForAlerts({ dir, url }: Server): Promise<void> {
  const channel = await askChoice("Where should notifications go?", { ...alertChannels, none: "Skip" })
  const address = channel !== "none" && (await askSecret("The webhook's URL (empty: skip)"))
  if (!address) return
  if (!/^https?:\/\/\S+$/.test(address))
    throw new Stop(exit.usage, "the webhook's URL must begin with https:// or http://, and contain no spaces")
  const [folders, to] = [foldersIn(dir), alertName(channel)]
  const text = `This is a test. Immunity on ${hostname()} will report rollbacks and outages here.`
  await channels({
    addressOf: () => address,
    keysOf: () => [webhookKey(webhookSecretIn(folders), to)],
    publicUrl: () => url,
  }).send(
    {
      to,
      channel,
      id: randomUUID(),
      at: Date.now(),
      app: "immunity",
      type: "test",
      text,
      page: "/",
      data: {},
    },
    AbortSignal.timeout(30_000),
  )
  writeSecret(folders.webhooks, to, address)
  line(`A test message was delivered. immunity init adds this to new files: notify: [{ ${channel}: ${to} }]`)
}

async function askForUser({ dir }: Server): Promise<void> {
  const name = await askText("Your user name for the dashboard, which then requires a sign-in (empty: skip)")
  if (!name) return
  await setUser(name, { dir, role: "administer" })
  await setReading("people", { dir })
}

async function askForDomain({ dir }: Server): Promise<void> {
  const text = await askText(
    "A domain for the dashboard, so that your phone can open it, such as immunity.example.com (empty: SSH tunnel only)",
  )
  if (text) await setDomain(dir, dashboardDomainOf(text, "the domain"))
}
