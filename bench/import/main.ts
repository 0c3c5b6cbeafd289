// Imports every Rollout and Canary below a folder, and counts what becomes of their checks:
// npm run bench:import -- FOLDER. Exits with 1 if a check is neither imported nor reported.
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { errorText } from "../../src/lib/error-text.ts"
import { exit } from "../../src/lib/exit.ts"
import { importKubernetes } from "../../src/tools/import/kubernetes/import.ts"
import { type KubernetesObject, objectNamed, readObjects } from "../../src/tools/import/kubernetes/objects.ts"
import { referencesIn } from "../../src/tools/import/kubernetes/references.ts"

type Checks = { readonly metrics?: readonly { readonly name: string }[] }
type WithSpec = KubernetesObject & {
  readonly spec?: Checks & { readonly analysis?: Checks; readonly targetRef?: { readonly name: string } }
}

const [, , folder] = process.argv
if (folder === undefined) {
  console.error("name a folder with manifests: npm run bench:import -- FOLDER")
  process.exit(exit.usage)
}

/** The objects of a manifest, or of the YAML blocks of a page. Fragments and templates are skipped. */
function objectsIn(file: string): readonly WithSpec[] {
  const text = readFileSync(file, "utf8")
  const blocks = file.endsWith(".md")
    ? [...text.matchAll(/```yaml\n(.*?)```/gs)].map(([, block = ""]) => block)
    : [text]
  return blocks.flatMap((block) => {
    try {
      return readObjects(block)
    } catch {
      return []
    }
  })
}

/** Examples of Flagger refer to a Deployment that they omit or abbreviate. */
const standIn = (name = ""): KubernetesObject & { readonly spec: object } => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name },
  spec: { template: { spec: { containers: [{ name: "app" }] } } },
})

/** The names under which a report may mention each check: its own, or its template's. */
function checksOf(workload: WithSpec, objects: readonly WithSpec[]): readonly (readonly string[])[] {
  if (workload.kind === "Canary")
    return (workload.spec?.analysis?.metrics ?? []).map(({ name }) => [`metrics[${name}]`])
  return [...new Set(referencesIn(workload).map(({ name }) => name))].flatMap((name) => {
    const template: WithSpec | undefined = objectNamed(objects, "AnalysisTemplate", name)
    return (template?.spec?.metrics ?? []).map((metric) => [`[${name}].${metric.name}`, `analyses[${name}]`])
  })
}

const files = globSync("**/*.{yaml,yml,md}", { cwd: folder }).map((file) => objectsIn(join(folder, file)))
const counts = { workloads: 0, rejected: 0, checks: 0, imported: 0, reported: 0, silent: 0 }
for (const own of files)
  for (const workload of own.filter(({ kind }) => kind === "Rollout" || kind === "Canary")) {
    const objects = [workload, standIn(workload.spec?.targetRef?.name), ...own, ...files.flat()]
    const { name } = workload.metadata
    counts.workloads++
    try {
      const kind = workload.kind === "Canary" ? "Canary" : "Rollout"
      const { report } = importKubernetes(objects, { workload: { kind, name }, start: "./app" })
      for (const check of checksOf(workload, objects)) {
        const line = report.find(({ what }) => check.some((name) => what.includes(name)))
        counts.checks++
        counts[!line ? "silent" : line.kind === "dropped" ? "reported" : "imported"]++
        console.error(`${name}: ${line ? `${line.kind} ${line.what}: ${line.how}` : `SILENT ${check}`}`)
      }
    } catch (error) {
      counts.rejected++
      console.error(`${name}: rejected: ${errorText(error)}`)
    }
  }
console.log(JSON.stringify(counts))
process.exitCode = counts.silent > 0 ? 1 : 0
