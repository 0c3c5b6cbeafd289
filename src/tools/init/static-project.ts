import { posix } from "node:path"
import type { Project } from "./project.ts"

type Packages = Readonly<Record<string, string>>

/** Site generators and their default output folders. Vite is last, because others build on it. */
const generators: readonly (readonly [name: string, output: string])[] = [
  ["@sveltejs/adapter-static", "build"],
  ["react-scripts", "build"],
  ["@docusaurus/core", "build"],
  ["@vue/cli-service", "dist"],
  ["@11ty/eleventy", "_site"],
  ["gatsby", "public"],
  ["astro", "dist"],
  ["parcel", "dist"],
  ["hexo", "public"],
  ["vite", "dist"],
]
const serverRenderers: readonly string[] = [
  "@remix-run/node",
  "@react-router/node",
  "@sveltejs/kit",
  "@astrojs/node",
  "nuxt",
  "@tanstack/react-start",
]
const developmentServer =
  /^(\w+=\S*\s+)*(npx )?(vite|react-scripts|craco|react-app-rewired|docusaurus|vue-cli-service|(@11ty\/)?eleventy|gatsby|astro|parcel|hexo|serve|http-server)( |$)/

/** The folder that the build writes a static site to; undefined if the project needs a server of its own. */
export function staticOutput(
  project: Project,
  packages: Packages,
  start: string | undefined,
): string | undefined {
  if ("next" in packages)
    return setting(project, "next", "output") === "export"
      ? (setting(project, "next", "distDir") ?? "out")
      : undefined
  if ("nuxt" in packages && /"build"\s*:\s*"nux[it] generate/.test(project.read("package.json") ?? ""))
    return ".output/public"
  if (start !== undefined && !developmentServer.test(start)) return undefined
  if (serverRenderers.some((name) => name in packages) && !("@sveltejs/adapter-static" in packages))
    return undefined
  const [name, output = ""] = generators.find(([generator]) => generator in packages) ?? []
  if (name === undefined) return undefined
  const folder = posix.join(setting(project, name, "root") ?? ".", setting(project, name, "outDir") ?? output)
  return folder.startsWith("..") ? output : folder
}

/** A string literal in a tool's configuration file, also as in `resolve(__dirname, "build")`. */
export function setting(project: Project, tool: string, key: string): string | undefined {
  const file = project.files.find((path) => path.startsWith(`${tool}.config.`))
  const code = (project.read(file ?? "") ?? "").replaceAll(/^\s*\/\/.*/gm, "")
  return new RegExp(`\\b${key}:\\s*(?:[\\w.]+\\([\\w.]+,\\s*)?["'](?:\\./)?([\\w./-]+)["']`).exec(code)?.[1]
}

export const publicVariable = /^(VITE|NEXT_PUBLIC|REACT_APP|VUE_APP|GATSBY|PUBLIC)_(?!(URL|ORIGIN)$)/

/** Variables that a front-end build inlines into its bundles. */
export function publicVariables(project: Project): readonly string[] {
  const names = project.files
    .filter((path) => /\.([cm]?[jt]sx?|vue|svelte|astro)$/.test(path))
    .flatMap((path) => project.read(path)?.match(/(?<=\benv\.)\w+/g) ?? [])
    .filter((name) => publicVariable.test(name))
  return [...new Set(names)].sort()
}
