import type { Command } from "commander"

const groups = {
  admin: "Manage the server: health, users, tokens, certificates, backups",
  analysis: "Check metrics, review dry runs, and analyze another pipeline",
  responses: "Review the responses that a release changes, or withdraw an acceptance",
  app: "Add, list, scale, pause, preview and remove applications",
  audit: "Export and verify the audit log",
  automation: "Manage which actions are taken automatically",
  config: "Manage the configuration and secrets of an application",
  "dry-run": "Review decisions that were recorded but not executed",
  export: "Export routes and analyses for other programs",
  incident: "Report releases that caused an incident",
  instances: "List, check and replace instances and servers",
  lock: "Manage locks, which block new deployments",
  maintenance: "Serve a 503 page instead of the application",
  metrics: "Manage the metrics that releases are analyzed with",
  pools: "Manage the instances that are kept for instant rollback",
  rollout: "Inspect, approve, halt or retry a rollout",
  services: "Change, export, import or delete an application's databases and other services",
  snapshot: "List and restore the data from before a migration",
  tools: "Validate and import files; shell completion",
}

/** Returns a parent command such as `immunity lock`, and creates it if necessary. */
export function group(program: Command, name: string): Command {
  const found = program.commands.find((command) => command.name() === name)
  return found ?? program.command(name).description(groups[name as keyof typeof groups] ?? "")
}
