import type { Command } from "commander"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import { group } from "../groups.ts"
import { appName, base, type Common, client } from "../remote/target.ts"
import { textOf } from "../remote/text-of.ts"

/** Commands for auditors, who may verify the log offline. */
export function addAuditCommands(program: Command): void {
  const audit = group(program, "audit")
  base(audit, "export [app]", "Print every event with its author, reason and hash, one per line").action(
    async (name: string | undefined, options: Common) => {
      for await (const event of client(options).lines(`/v1/apps/${appName(name)}/journal`))
        process.stdout.write(`${event}\n`)
    },
  )
  audit
    .command("check <file>")
    .description("Check an exported audit log for gaps and changes, offline")
    .option("--json", "print JSON")
    .action(async (file: string, options: Common) => {
      const { verifyChain } = await import("../../store/chain.ts")
      const events = eventsIn(file)
      const damage = verifyChain(events)
      const last = events.at(-1)
      if (!last)
        throw new Stop(exit.usage, `${file} contains no events; create it with: immunity audit export`)
      print(options, { app: last.stream, events: events.length, end: last.hash, damage }, () =>
        line(
          damage
            ? `${damage.stream}, event ${damage.version}: ${damage.because}`
            : `${last.stream}: ${events.length} events without a gap or change, up to ${new Date(last.at).toISOString()}, hash ${last.hash}`,
        ),
      )
      if (damage) process.exitCode = exit.different
    })
}

function eventsIn(file: string): readonly StoredEvent[] {
  return textOf(file)
    .split("\n")
    .filter((text) => text.trim() !== "")
    .map((text, i) => {
      try {
        const event = JSON.parse(text)
        if (typeof event?.stream === "string" && typeof event.event === "object") return event
      } catch {}
      throw new Stop(
        exit.usage,
        `${file}, line ${i + 1} is not a valid event; use the unmodified output of \`immunity audit export\``,
      )
    })
}
