/** The values of `build.root`: the file's own folder, or one above it. */
export const buildRootPattern = "^(\\.|\\.\\.(/\\.\\.){0,30})/?$"

/** `root` is relative to the repository and `folder` to the root; the top of either is "". */
export type Layout = { readonly root: string; readonly folder: string }

/** Divides an application's path in its repository at `build.root`; undefined if that leads outside. */
export function layoutOf(path: string | undefined, buildRoot = "."): Layout | undefined {
  const names = (path ?? "").split("/").filter((name) => name !== "" && name !== ".")
  const depth = names.length - buildRoot.split("/").filter((name) => name === "..").length
  return depth < 0
    ? undefined
    : { root: names.slice(0, depth).join("/"), folder: names.slice(depth).join("/") }
}
