import { execFile } from "node:child_process"
import { promisify } from "node:util"
import { errorText } from "../../src/lib/error-text.ts"

const run = promisify(execFile)

const wanted = {
  wrk: "wrk",
  h2load: "nghttp2-client",
  haproxy: "haproxy",
  nginx: "nginx-light",
  caddy: "caddy",
  openssl: "openssl",
}

export const isInstalled = (program: string): Promise<boolean> =>
  run("sh", ["-c", `PATH=$PATH:/usr/sbin command -v ${program}`]).then(
    () => true,
    () => false,
  )

/**
 * Installs missing programs from Debian where possible. Throws when wrk, HAProxy or openssl are still
 * missing.
 */
export async function install(log: (text: string) => void): Promise<void> {
  const missing = async () => {
    const found = await Promise.all(Object.keys(wanted).map(isInstalled))
    return Object.entries(wanted).filter((_, at) => !found[at])
  }
  const packages = (await missing()).map(([, name]) => name)
  if (packages.length > 0) {
    log(`installing ${packages.join(" ")}`)
    const quiet = { env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" } }
    await run("apt-get", ["update", "-qq"], quiet).catch(() => undefined)
    for (const name of packages)
      await run("apt-get", ["install", "-y", "-qq", "--no-install-recommends", name], quiet).catch(
        (error: unknown) => log(`${name} cannot be installed: ${errorText(error)}`),
      )
  }
  const still = (await missing()).map(([program]) => program).filter((program) => program !== "caddy")
  if (still.length > 0) throw new Error(`not found: ${still.join(", ")}; install them and run this again`)
}
