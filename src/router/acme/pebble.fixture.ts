import { execFileSync, spawn } from "node:child_process"
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises"
import { request } from "node:https"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { onTestFinished } from "vitest"
import { until } from "../../testing/wait.ts"
import { first } from "../certificates.fixture.ts"
import { nobody } from "../router.fixture.ts"
import { type Account, acmeFiles } from "./account.ts"

/** Whether Debian's package `pebble` is here: a small certificate authority for tests. */
export const hasPebble = ((): boolean => {
  try {
    execFileSync("pebble-challtestsrv", ["-h"], { stdio: "ignore" })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") return true
    process.stderr.write("SKIPPED: orders of certificates; there is no pebble (apt-get install pebble)\n")
    return false
  }
})()

const portOf = (address: string): number => Number(address.split(":")[1])

/** Starts an authority that finds every host name at the given addresses. Returns the account for it. */
export async function pebble({
  http,
  https,
  seconds,
  cleanUp = onTestFinished,
}: {
  readonly http: string
  readonly https: string
  readonly seconds: number
  readonly cleanUp?: (step: () => Promise<void> | undefined) => void
}): Promise<Account> {
  const dir = await mkdtemp(join(tmpdir(), "pebble-"))
  cleanUp(() => rm(dir, { recursive: true, force: true, maxRetries: 10 }))
  const [acme, dns, management] = [await nobody(), await nobody(), await nobody()]
  const [cert, key, config] = [join(dir, "cert.pem"), join(dir, "key.pem"), join(dir, "config.json")]
  await writeFile(cert, first.cert)
  await writeFile(key, first.key)
  const settings = {
    listenAddress: acme,
    managementListenAddress: "",
    certificate: cert,
    privateKey: key,
    httpPort: portOf(http),
    tlsPort: portOf(https),
    certificateValidityPeriod: seconds,
  }
  await writeFile(config, JSON.stringify({ pebble: settings }))
  const start = (command: string, ...args: string[]) => {
    const child = spawn(command, args, { stdio: "ignore", env: { ...process.env, PEBBLE_VA_NOSLEEP: "1" } })
    cleanUp(() => void child.kill("SIGKILL"))
  }
  const off = ["-http01", "", "-https01", "", "-tlsalpn01", "", "-defaultIPv6", ""]
  start(
    "pebble-challtestsrv",
    "-dns01",
    dns,
    "-management",
    management,
    "-defaultIPv4",
    http.split(":")[0] ?? "",
    ...off,
  )
  start("pebble", "-config", config, "-dnsserver", dns)
  const directory = `https://${acme}/dir`
  await until("pebble", () => responds(directory))
  return { mail: "ops@shop.test", termsAcceptedAt: "2026-12-01", directory, directoryCa: cert }
}

const responds = (url: string): Promise<true | undefined> =>
  new Promise((resolve) => {
    request(url, { rejectUnauthorized: false }, (response) => {
      response.resume()
      resolve(response.statusCode === 200 || undefined)
    })
      .on("error", () => resolve(undefined))
      .end()
  })

export async function giveAccount(certificates: string, account: Account): Promise<void> {
  const files = acmeFiles(certificates)
  await mkdir(files.dir, { recursive: true })
  await writeFile(files.account, JSON.stringify(account))
}
