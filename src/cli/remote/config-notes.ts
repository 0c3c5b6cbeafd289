import { type ConfigurationView, isReservedVariable } from "./command-table.ts"

/** Explains where newly set keys will not reach the application as the operator may expect. */
export function configNotes(
  keys: readonly string[],
  region: string | undefined,
  { delivery }: Pick<ConfigurationView, "delivery">,
): readonly string[] {
  // Before the first commit, the application may turn out to have `compose`.
  const isCompose = !delivery || Boolean(delivery.compose)
  const isValid = (key: string): boolean => /^\w+$/.test(key) || (isCompose && key.includes("."))
  const isForBuild = (key: string): boolean => delivery?.buildKeys.includes(key) ?? false
  const rules: readonly (readonly [applies: (key: string) => boolean, note: string])[] = [
    [isReservedVariable, "reserved by Immunity and not passed as an environment variable; use another name"],
    [(key) => !isValid(key), "not valid as an environment variable; use only letters, digits and _"],
    [
      isForBuild,
      region === undefined
        ? "listed in build.config; the artifact changes only with the next build, so push a commit"
        : "listed in build.config, but builds ignore regional values; set it without --region",
    ],
    [
      (key) => delivery !== undefined && /^(VITE|NEXT_PUBLIC|REACT_APP)_/.test(key) && !isForBuild(key),
      `usually read at build time; add to ${isCompose ? "the service's build.args in the Compose file" : "build.config in immunity.yaml"}`,
    ],
  ]
  const notes = rules.flatMap(([applies, note]) =>
    keys.some(applies) ? [`${keys.filter(applies).join(", ")}: ${note}`] : [],
  )
  return delivery?.environment === false && !isCompose && keys.some((key) => !isForBuild(key))
    ? [...notes, "to receive configuration as environment variables, set run.config: env in immunity.yaml"]
    : notes
}
