import { join } from "node:path"
import { findBrowser, installBrowser } from "../../../browser/find-browser.ts"
import type { RecordRequest, Site } from "../../../browser/runner/protocol.ts"
import type { Recording } from "../../../core/exploration/run.ts"
import { memoryNeeded } from "../../../core/model/job-memory.ts"
import { errorText } from "../../../lib/error-text.ts"
import { lackOfMemory } from "../../../lib/free-memory.ts"
import { browse } from "../../../preflight/exploration/browse.ts"
import type { FrontPage } from "./front-page.ts"

const steps = 24
const timeLimitMs = 90_000

type Options = {
  /** From `throwawayFolder`. */
  readonly dir: string
  /** Without it, the browser only loads the front page. */
  readonly explores: boolean
  readonly report: (progress: string) => void
}

/** Loads the front page, signs up and submits forms. A text says why that was not possible, as a clause. */
export async function useInBrowser(
  site: Pick<Site, "address" | "url" | "login" | "paths" | "account">,
  front: FrontPage,
  { dir, explores, report }: Options,
): Promise<Recording | string> {
  if (!front.isHtml || front.status !== 200) return "its front page is no HTML page"
  if (!explores && !front.hasScripts) return "of --no-explore"
  if ("problem" in findBrowser()) return `there is no browser; ${installBrowser}`
  const lack = lackOfMemory(memoryNeeded("browser-check"))
  if (lack !== undefined) return `a browser does not fit: ${lack}`
  report(explores ? `Using ${site.url} in a browser` : `Loading ${site.url} in a browser`)
  const paths = [...new Set(["/", ...(explores ? site.paths : [])])]
  try {
    return await browse(
      { ...site, paths, allow: [], today: new Date().toISOString().slice(0, 10), timeLimitMs },
      (one): RecordRequest => ({ kind: "record", site: one, steps: explores ? steps : 0 }),
      { workspace: join(dir, "browser"), signal: new AbortController().signal },
    )
  } catch (error) {
    return `the browser failed: ${errorText(error)}`
  }
}
