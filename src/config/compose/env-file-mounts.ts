import { posix } from "node:path"
import type { ComposeContainer, ComposeMount } from "../../core/model/compose/model.ts"

/**
 * With Compose, a container that mounts its code also sees the uncommitted env files there, and many load one
 * themselves. Only the repository's own images get them, so that no stock web server publishes one.
 */
export function envFileMounts(
  { role, build, mounts }: ComposeContainer,
  all: readonly { readonly container: ComposeContainer }[],
): readonly ComposeMount[] {
  if (!build || role === "service") return []
  const uncommitted = new Set(
    all.flatMap(({ container }) => container.envFiles.flatMap(({ path, entries }) => (entries ? [] : path))),
  )
  return mounts.flatMap((mount) =>
    [...uncommitted].flatMap((path) => {
      const target = posix.join(mount.target, posix.basename(path))
      const isVisible = mount.kind === "commit" && mount.path === posix.dirname(path)
      return isVisible && !mounts.some((other) => other.target === target)
        ? ({ kind: "variables", target } as const)
        : []
    }),
  )
}
