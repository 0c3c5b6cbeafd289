import { spawnSync } from "node:child_process"
import { findBrowser } from "../../../browser/find-browser.ts"
import { engineSocket } from "../../../installation/local-providers.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line } from "../../../lib/terminal.ts"
import { askYesOrNo } from "../../prompts.ts"

type Program = {
  readonly title: string
  readonly purpose: string
  /** Of Debian and Ubuntu. The first is required, and each other is installed if the distribution has it. */
  readonly packages: readonly [string, ...string[]]
  readonly isInstalled: () => boolean | Promise<boolean>
}

const isOnPath = (name: string): boolean => spawnSync("sh", ["-c", 'command -v "$0"', name]).status === 0

const programs: readonly Program[] = [
  {
    title: "Docker",
    purpose: "to run images and databases",
    packages: ["docker.io", "docker-cli", "apparmor"],
    // A second engine could conflict with one that is merely stopped.
    isInstalled: async () => ["dockerd", "podman"].some(isOnPath) || (await engineSocket()) !== undefined,
  },
  {
    title: "restic",
    purpose: "to take backups",
    packages: ["restic"],
    isInstalled: () => isOnPath("restic"),
  },
  {
    title: "Chromium",
    purpose: "to explore each release before it gets traffic",
    packages: ["chromium-headless-shell", "fonts-liberation"],
    isInstalled: () => "executable" in findBrowser(),
  },
]

/** Offers to install the missing programs from the distribution. It never removes a package. */
export async function offerPrograms(): Promise<void> {
  const missing = await missingPrograms()
  const available = availableAmong(missing.flatMap(({ packages }) => packages))
  const offered = missing.filter(({ packages }) => available.includes(packages[0]))
  const names = offered.flatMap(({ packages }) => packages).filter((name) => available.includes(name))
  for (const { title, purpose } of offered) line(`Immunity uses ${title} ${purpose}.`)
  if (names.length === 0 || !(await askYesOrNo(`Install the packages ${names.join(", ")}?`))) return
  const args = ["install", "--yes", "--no-remove", "--no-install-recommends", ...names]
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" }
  // A new server often installs its updates during the first minutes.
  if (
    spawnSync("apt-get", ["-o", "DPkg::Lock::Timeout=600", ...args], { env, stdio: "inherit" }).status !== 0
  )
    throw new Stop(exit.broken, "apt-get failed as shown above; run apt-get update, and repeat this command")
}

export async function missingPrograms(): Promise<readonly Program[]> {
  const installed = await Promise.all(programs.map(({ isInstalled }) => isInstalled()))
  return programs.filter((_, at) => !installed[at])
}

function availableAmong(names: readonly string[]): readonly string[] {
  const { stdout } = spawnSync("apt-cache", ["show", "--no-all-versions", ...names], { encoding: "utf8" })
  return names.filter((name) => stdout?.split("\n").includes(`Package: ${name}`))
}
