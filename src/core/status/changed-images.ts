import type { Application } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"

/**
 * Narrows down the failure of a group whose containers all keep running, such as an API that only responds with
 * errors. Undefined unless some of its images, but not all, differ from those of the release that it replaces.
 */
export function changedImages(
  { releases, rollouts }: Application,
  { release, from }: Rollout,
): string | undefined {
  const previous = from === undefined ? undefined : releases[rollouts[from]?.release ?? ""]?.image?.parts
  const parts = Object.entries(releases[release]?.image?.parts ?? {})
  const changed = parts.filter(([name, image]) => previous?.[name] !== image).map(([name]) => name)
  if (changed.length === 0 || changed.length === parts.length) return undefined
  return `Of its containers, only ${changed.join(" and ")} ${changed.length === 1 ? "has a new image" : "have new images"}.`
}
