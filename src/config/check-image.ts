import { isWithin } from "../lib/file-trees.ts"
import type { Yaml } from "./document.ts"
import type { File } from "./schema.ts"

const engineFolders = ["/proc", "/sys", "/dev", "/run/immunity"]

/** Checks the keys whose meaning depends on `build.dockerfile`. `file` has the server's pins applied. */
export function checkImage(yaml: Yaml, file: File): void {
  checkAbsoluteFolders(yaml, file)
  const { build, run, regions } = file
  if (build?.dockerfile === undefined) return
  const port = run?.env?.PORT
  if (port !== undefined && !(/^[1-9]\d*$/.test(port) && Number(port) <= 65_535))
    yaml.problem(
      "C208",
      ["run", "env", "PORT"],
      `run.env.PORT is "${port}"; use the port on which the image listens, from 1 to 65535`,
    )
  const remote = regions.find(({ servers = [] }) => servers.some((server) => server !== "local"))
  if (remote && run?.health === undefined && run?.protocol !== "grpc")
    yaml.problem(
      "C210",
      ["build", "dockerfile"],
      `region "${remote.name}" runs on other servers, whose instances the router checks over HTTP; add run: { health: { path: / } }, with a path that responds with 2xx or 3xx`,
    )
}

function checkAbsoluteFolders(yaml: Yaml, { build, run }: File): void {
  for (const key of ["data", "writable"] as const)
    for (const [i, folder] of [run?.[key] ?? []].flat().entries()) {
      if (!folder.startsWith("/")) continue
      if (build?.dockerfile === undefined)
        yaml.problem(
          "C210",
          ["run", key, i],
          `run.${key} "${folder}" is an absolute path, which requires build.dockerfile; use a folder inside the application such as data or public/uploads`,
        )
      else if (isWithin(folder, engineFolders))
        yaml.problem(
          "C210",
          ["run", key, i],
          `run.${key} "${folder}" belongs to the container engine; choose another folder`,
        )
    }
}
