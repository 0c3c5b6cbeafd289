import { spawn } from "node:child_process"
import type { Command } from "commander"
import { line } from "../../lib/terminal.ts"
import { appName, base, type Common, client, split } from "./target.ts"

/** Prints the address of a page and, at a terminal, opens it in the browser. */
export function addOpen(program: Command): void {
  base(
    program,
    "open [target]",
    "Open the dashboard of an application, or of a rollout such as shop#7",
  ).action((target: string | undefined, options: Common) => {
    const url = `${client(options).url}${pathOf(target)}`
    line(url)
    if (!process.stdout.isTTY) return
    const opener = process.platform === "darwin" ? "open" : "xdg-open"
    // Without a browser, the printed address is enough.
    spawn(opener, [url], { detached: true, stdio: "ignore" })
      .on("error", () => undefined)
      .unref()
  })
}

function pathOf(target: string | undefined): string {
  if (!target?.includes("#")) return `/a/${encodeURIComponent(appName(target))}`
  const { app, number } = split(target)
  return `/a/${app}/r/${number}`
}
