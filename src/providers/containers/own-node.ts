import { execFileSync } from "node:child_process"
import { basename } from "node:path"
import type { SidecarSpec } from "./sidecars.ts"

const place = "/.throwaway"

/** Runs JavaScript in any image with this machine's Node, which is mounted together with its libraries. */
export function withOwnNode(code: string): Pick<SidecarSpec, "command" | "mounts"> {
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] }
  const libraries = sharedObjects.filter((path) => path.startsWith("/"))
  return withOwnProgram(process.execPath, libraries, ["--no-warnings", "-e", code])
}

/** Runs this machine's tar in any image. */
export function withOwnTar(args: readonly string[]): Pick<SidecarSpec, "command" | "mounts"> {
  const [tar = "", ...libraries] =
    execFileSync("sh", ["-c", 'command -v tar; ldd "$(command -v tar)"'], { encoding: "utf8" }).match(
      /\/\S+/g,
    ) ?? []
  return withOwnProgram(tar, libraries, args)
}

function withOwnProgram(
  program: string,
  libraries: readonly string[],
  args: readonly string[],
): Pick<SidecarSpec, "command" | "mounts"> {
  const loader = libraries.find((path) => basename(path).startsWith("ld-")) ?? ""
  const inside = (path: string): string => `${place}/${basename(path)}`
  return {
    command: [inside(loader), "--library-path", place, inside(program), ...args],
    mounts: [program, ...libraries].map((source) => ({
      source,
      at: inside(source),
      writable: false,
    })),
  }
}
