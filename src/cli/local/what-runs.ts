import type { ComposeRoute, ComposeRun } from "../../core/model/compose/model.ts"
import type { Policy, ProcessPolicy } from "../../core/model/policy.ts"
import { describeService } from "../../core/model/services.ts"

/** The lines in which `validate` says what a policy starts. */
export const whatRuns = ({
  releaseCommand,
  processes = [],
  schedules = [],
  run,
}: Policy): readonly string[] => [
  ...(run.compose ? groupOf(run.compose, run.data) : []),
  ...(run.services ?? []).map(({ name, definition, variables }) => {
    const names = Object.keys(variables).join(", ")
    return `service ${name} (one per region): ${describeService(definition)}${names && `, in ${names}`}`
  }),
  ...(releaseCommand
    ? [
        `release command (once per region, before instances start): ${releaseOf(releaseCommand.command, run.compose)}`,
      ]
    : []),
  ...processes.map(
    (one) =>
      `process ${one.name} (${one.size} per region${one.recreate ? ", recreate" : ""}): ${commandOf(one)}`,
  ),
  ...schedules.map(
    ({ name, cron, regions, ...command }) =>
      `scheduled command ${name} ("${cron.expression}" in ${cron.zone}, only in ${regions.join(", ")}): ${commandOf(command)}`,
  ),
]

const groupOf = ({ containers, routes }: ComposeRun, data: readonly string[] = []): readonly string[] => [
  `each instance: ${containers.flatMap(({ name, role, runsOnce }) => (role === "instance" ? `${name}${runsOnce ? " (runs once)" : ""}` : [])).join(", ")}`,
  ...routes.map(routeOf),
  ...(data.length > 0 ? [`data of each region: ${data.join(", ")}`] : []),
]

const routeOf = ({ hosts, prefix = "/", service, port, strip }: ComposeRoute): string =>
  `requests for ${prefix} on ${hosts?.join(", ") ?? "any host"}: ${service}, port ${port}${strip ? `, without ${prefix}` : ""}`

const commandOf = ({ start, service }: Pick<ProcessPolicy, "start" | "service">): string =>
  service === undefined ? start : start === "" ? `the command of ${service}` : `${start}, in ${service}`

function releaseOf(start: string, compose: ComposeRun | undefined): string {
  const isTask = compose?.containers.some(({ name, role }) => name === compose.main && role === "task")
  return start === "" && !isTask ? "the start of one instance" : commandOf({ start, service: compose?.main })
}
