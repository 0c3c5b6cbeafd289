import { isWithin } from "../lib/file-trees.ts"
import type { Yaml } from "./document.ts"
import type { File } from "./schema.ts"

const engineFolders = ["/proc", "/sys", "/dev", "/run/immunity"]

/** Checks the keys whose meaning depends on `build.dockerfile`. `file` has the server's pins applied. */
export function checkImage(yaml: Yaml, file: File): void {
  if (file.compose) return
  checkImagePaths(yaml, file)
  const { build, run, regions } = file
  if (build?.target !== undefined && (build.dockerfile === undefined || build.by === "ci"))
    yaml.problem(
      "C210",
      ["build", "target"],
      build.by === "ci"
        ? `build.target has no effect on an image that CI builds; remove it, and pass --target ${build.target} to the build in CI`
        : "build.target names a stage of a Dockerfile, which requires build.dockerfile; set that, or remove build.target",
    )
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

function checkImagePaths(yaml: Yaml, { build, run }: File): void {
  for (const key of ["data", "writable"] as const)
    for (const [i, entry] of [run?.[key] ?? []].flat().entries()) {
      const path = typeof entry === "string" ? entry : entry.file
      const problem =
        build?.dockerfile === undefined
          ? whyImageIsNeeded(path, typeof entry !== "string")
          : isWithin(path, engineFolders) && "belongs to the container engine; choose another folder"
      if (problem) yaml.problem("C210", ["run", key, i], `run.${key} "${path}" ${problem}`)
    }
}

function whyImageIsNeeded(path: string, isFile: boolean): string | undefined {
  if (isFile)
    return "is a single file, which requires build.dockerfile; make the application keep it in a folder of its own, such as data, and list that folder"
  if (path === "/")
    return "makes a whole image writable, which requires build.dockerfile; list the folders that the application changes, such as tmp"
  return path.startsWith("/")
    ? "is an absolute path, which requires build.dockerfile; use a folder inside the application such as data or public/uploads"
    : undefined
}
