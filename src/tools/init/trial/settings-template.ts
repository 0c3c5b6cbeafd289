import { posix } from "node:path"
import type { Project } from "../project.ts"

const templateName = /[._-](example|sample|template|dist|default)(?=(\.\w+)?$)/i

/** The advice if the application's output names a settings file of which the repository has only a template. */
export function missingSettings({ files }: Project, output: string): string | undefined {
  for (const template of files.filter((file) => templateName.test(file) && !file.includes(".env"))) {
    const file = template.replace(templateName, "")
    const name = RegExp.escape(posix.basename(file).replace(/\.[jt]s$/, ""))
    // JavaScript names a module without its extension.
    const isNamed = new RegExp(`(?<![\\w-])${name}(\\.[jt]s)?${name.includes(".") ? "\\b" : "['\"]"}`).test(
      output,
    )
    if ((isNamed || output.includes(posix.basename(template))) && !files.includes(file))
      return `it needs ${file}, which is not committed. Create it from ${template}, with variables in place of secrets, addresses and any port to listen on, commit it, and run immunity init again`
  }
  return undefined
}
