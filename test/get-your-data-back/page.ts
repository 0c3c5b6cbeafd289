import { readFileSync } from "node:fs"

const page = readFileSync("docs/operate/get-your-data-back.md", "utf8")

/** The commands of each numbered step that has any, under names such as "Deleted rows 2". */
export const steps: ReadonlyMap<string, string> = new Map(
  page.split(/^#+ /m).flatMap((section) =>
    section.split(/^(?=\d+\. )/m).flatMap((step) => {
      const [, indent = "", commands] = /^( *)```sh\n(.*?)^\1```$/ms.exec(step) ?? []
      const name = `${section.split("\n")[0]} ${Number.parseInt(step, 10)}`
      return commands ? [[name, commands.replaceAll(new RegExp(`^${indent}`, "gm"), "")] as const] : []
    }),
  ),
)

/** The command within a sentence that contains `words`. */
export function mentioned(words: string): string {
  const found = page.match(/(?<=`)immunity [^`\n]+(?=`)/g)?.find((command) => command.includes(words))
  if (!found) throw new Error(`the page mentions no command with "${words}"`)
  return found
}
