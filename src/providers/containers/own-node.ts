import { basename } from "node:path"
import type { SidecarSpec } from "./index.ts"

const place = "/.throwaway"

/** Runs JavaScript in any image with this machine's Node, which is mounted together with its libraries. */
export function withOwnNode(code: string): Pick<SidecarSpec, "command" | "mounts"> {
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] }
  const libraries = sharedObjects.filter((path) => path.startsWith("/"))
  return withOwnProgram(process.execPath, libraries, ["--no-warnings", "-e", code])
}

export function withOwnProgram(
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
