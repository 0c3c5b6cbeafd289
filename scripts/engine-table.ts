import { serviceEngines } from "../src/core/model/services.ts"
import { engines } from "../src/data/engines/index.ts"

/** The table of database engines in docs/deploy/services.md. */
export function engineTable(): string {
  const head = ["Engine", "Default image", "Port", "Variable", "A dump to import is made with"]
  const rows = Object.entries(serviceEngines).map(
    ([name, { family, repository, defaultVersion, port, variable }]) =>
      [
        name,
        `${repository.split("/").at(-1)}:${defaultVersion}`,
        port,
        variable,
        engines[family].dumpCommand,
      ].map((value) => `\`${value}\``),
  )
  return [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |\n`).join("")
}
