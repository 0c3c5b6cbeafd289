import type { Command } from "commander"
import type { InstanceView, InvitationView, ServerView } from "../../api/contract/views.ts"
import { line, print } from "../../lib/terminal.ts"
import { clock, printInstances } from "../print.ts"
import { send } from "./declared.ts"
import { timeoutOf } from "./follow.ts"
import { base, type Common, client } from "./target.ts"

/** Commands that list and invite servers. */
export function addServers(program: Command): void {
  const servers = base(program, "servers [app]", "Show the servers, or the instances of an application")
    .enablePositionalOptions()
    .action(async (app: string | undefined, options: Common) => {
      if (app === undefined) return list(options)
      const instances = await client(options).get<InstanceView[]>(`/v1/apps/${app}/servers`)
      print(options, instances, () => printInstances(instances))
    })
  base(servers, "list", "List the servers").action(list)
  base(servers, "invite <server>", "Create a one-time token that lets a machine join as this server")
    .option("--expires <duration>", "how long the token is valid, such as 30m or 2h", "1h")
    .action(async (server: string, options: Common & { expires: string }) => {
      const minutes = Math.max(1, Math.round(timeoutOf(options.expires) / 60_000))
      const invited = await send<InvitationView>(options, "invite", { server, minutes })
      print(options, invited, () => {
        line(
          `This token can be used once, until ${clock(invited.expiresAt)} UTC. Run this on ${server}, with that machine's IP address:`,
        )
        line(
          `immunity agent join --to ${invited.to} --address ADDRESS:7301 --dir FOLDER --token ${invited.token}`,
        )
      })
    })
}

async function list(options: Common): Promise<void> {
  const servers = await client(options).get<ServerView[]>("/v1/servers")
  print(options, servers, () => {
    for (const one of servers) line(inWords(one))
  })
}

function inWords(one: ServerView): string {
  const state = one.answers ? (one.drained ? "drained" : "answers") : "silent"
  const runs = one.instances.map(({ app, commit, count, ready }) => `${app} ${commit} ${ready}/${count}`)
  const notes = [
    one.room && `free: ${one.room}`,
    one.drained && `drained by ${one.drained.by}: ${one.drained.because}`,
    one.problem,
    ...[one.outdated, one.routerOutdated].map((mismatch) => mismatch && `${mismatch.says}; ${mismatch.next}`),
  ].filter(Boolean)
  return [
    one.server.padEnd(16),
    state.padEnd(8),
    (one.version ?? "").padEnd(22),
    (one.address ?? "this machine").padEnd(22),
    runs.join(", ") || "nothing",
    ...notes.map((note) => `  (${note})`),
  ].join(" ")
}
