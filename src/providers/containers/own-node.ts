import { basename } from "node:path"
import type { SidecarSpec } from "./index.ts"

const place = "/.throwaway"

/** Runs JavaScript in any image with this machine's Node, which is mounted together with its libraries. */
export function withOwnNode(code: string): Pick<SidecarSpec, "command" | "mounts"> {
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] }
  const libraries = sharedObjects.filter((path) => path.startsWith("/"))
  const loader = libraries.find((path) => basename(path).startsWith("ld-")) ?? ""
  const inside = (path: string): string => `${place}/${basename(path)}`
  return {
    command: [inside(loader), "--library-path", place, inside(process.execPath), "--no-warnings", "-e", code],
    mounts: [process.execPath, ...libraries].map((source) => ({
      source,
      at: inside(source),
      writable: false,
    })),
  }
}
