import { accessSync, constants, statSync } from "node:fs"
import { resolve } from "node:path"

/** The headless shell comes first, because it needs the least time and memory. */
const names: readonly string[] = [
  "chromium-headless-shell",
  "chromium",
  "google-chrome",
  "google-chrome-stable",
  "chromium-browser",
]

export const installBrowser =
  "install Chromium (on Debian: apt-get install chromium-headless-shell), or set IMMUNITY_BROWSER to the path of Chromium or Chrome"

export type BrowserLookup = { readonly executable: string } | { readonly problem: string }

export function findBrowser({ IMMUNITY_BROWSER, PATH = "" }: NodeJS.ProcessEnv = process.env): BrowserLookup {
  if (IMMUNITY_BROWSER)
    return isExecutable(IMMUNITY_BROWSER)
      ? { executable: resolve(IMMUNITY_BROWSER) }
      : {
          problem: `IMMUNITY_BROWSER is ${JSON.stringify(IMMUNITY_BROWSER)}, which is not an executable file`,
        }
  const folders = PATH.split(":").filter((folder) => folder.startsWith("/"))
  const executable = names
    .flatMap((name) => folders.map((folder) => resolve(folder, name)))
    .find(isExecutable)
  return executable === undefined ? { problem: "no browser was found on PATH" } : { executable }
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch {
    return false
  }
}
