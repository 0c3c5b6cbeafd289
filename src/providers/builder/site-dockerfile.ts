import { rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { staticSite } from "../../ports/builder.ts"

const defaultImage = "docker.io/library/node:24-alpine"

/** Replaces any Dockerfile of the commit with one that copies a static site and its server. */
export async function writeSiteDockerfile(
  output: string,
  root: string,
  image: string = defaultImage,
): Promise<void> {
  const ignoreFiles = [".dockerignore", ".containerignore"].flatMap((name) => [name, `Dockerfile${name}`])
  for (const name of ["Dockerfile", "Containerfile", ...ignoreFiles])
    await rm(join(output, name), { recursive: true, force: true })
  const folders = root === "." ? [root] : [root, staticSite.folder]
  const copies = folders.map((folder) => `COPY ${JSON.stringify([folder, folder])}\n`)
  await writeFile(join(output, "Dockerfile"), `FROM ${image}\nWORKDIR /app\n${copies.join("")}`)
}
