/**
 * Bundles the modules that must be single files, and the libraries that are too large to ship whole. The other
 * libraries are loaded from node_modules, which the package contains. Then lists all of them with their licences.
 */
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { build, type Plugin } from "rolldown"
import { librariesOf, licenceNotice, manifestOf, runtimeLibraries, sbom } from "./libraries.ts"

const root = dirname(import.meta.dirname)

/** The exports that the product uses, by module. Their libraries belong in `devDependencies`. */
const bundledExports: Readonly<Record<string, string>> = {
  // TypeBox consists of about 700 modules, which nearly every process would load one by one.
  typebox: "*",
  "typebox/system": "*",
  "typebox/value": "*",
  "@aws-sdk/client-auto-scaling": "{ AutoScaling }",
  "@aws-sdk/client-cloudwatch": "{ CloudWatch }",
  "@aws-sdk/client-ec2": "{ EC2 }",
  "@aws-sdk/client-elastic-load-balancing-v2": "{ ElasticLoadBalancingV2 }",
  "@aws-sdk/client-ssm": "{ SSM }",
  "@kubernetes/client-node/dist/config.js": "{ KubeConfig }",
  "@kubernetes/client-node/dist/watch.js": "{ Watch }",
}
const bundles = join(root, "dist/src/bundled")
const bundleName = (module: string): string => module.replaceAll(/^@|\.js$/g, "").replaceAll("/", "-")

const entries: Plugin = {
  name: "entries",
  resolveId: (id, importer) => (importer === undefined ? `\0${id}` : undefined),
  load(id) {
    const module = id.slice(1)
    return id.startsWith("\0") && module in bundledExports
      ? `export ${bundledExports[module]} from "${module}"`
      : undefined
  },
}

/** Leaves out a library that the package contains anyway in the same version. */
const shippedLibraries: Plugin = {
  name: "shipped-libraries",
  async resolveId(id, importer) {
    const shipped = manifestOf(".").dependencies?.[id]
    if (shipped === undefined) return undefined
    const [folder] = librariesOf([(await this.resolve(id, importer))?.id ?? ""])
    return folder !== undefined && manifestOf(folder).version === shipped ? { id, external: true } : undefined
  },
}

function notices({ moduleIds }: { readonly moduleIds: readonly string[] }): string {
  return `/*!\n${librariesOf(moduleIds).map(licenceNotice).join("\n").replaceAll("*/", "* /")}\n*/`
}

// Builds copy the server of static sites into their artifacts.
await build({
  cwd: root,
  platform: "node",
  input: "src/agent/static-site/server.ts",
  output: { file: "dist/src/agent/static-site/server.bundle.mjs", banner: notices },
  // The library depd uses eval.
  checks: { eval: false },
})

// Remote commands start faster with it.
await build({
  cwd: root,
  platform: "node",
  input: "src/cli/remote/command-table.ts",
  output: { file: "dist/src/cli/remote/command-table.js", banner: notices },
})

const { output } = await build({
  cwd: root,
  platform: "node",
  input: Object.fromEntries(Object.keys(bundledExports).map((module) => [bundleName(module), module])),
  plugins: [entries, shippedLibraries],
  // Unused code can be left out only of ES modules.
  resolve: { mainFields: ["module", "main"] },
  output: { dir: bundles, comments: { jsdoc: false } },
})
for (const file of globSync("dist/{src,web}/**/*.js", { cwd: root }).map((name) => join(root, name))) {
  const code = readFileSync(file, "utf8")
  const linked = code.replaceAll(/(?<= from "|\bimport\(")[^"]+(?=")/g, (module) =>
    Object.hasOwn(bundledExports, module)
      ? `./${relative(dirname(file), bundles)}/${bundleName(module)}.js`
      : module,
  )
  if (linked !== code) writeFileSync(file, linked)
}

const bundledFiles = output.flatMap((file) => (file.type === "chunk" ? file.moduleIds : []))
const libraries = [...runtimeLibraries(), ...librariesOf(bundledFiles).toSorted()]
writeFileSync(join(root, "THIRD-PARTY-NOTICES.txt"), libraries.map(licenceNotice).join("\n\n"))
writeFileSync(join(root, "sbom.cdx.json"), JSON.stringify(sbom(libraries), undefined, 2))
