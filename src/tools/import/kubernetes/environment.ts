import { type Static, Type } from "typebox"
import { maxima } from "../../../core/model/maxima.ts"
import { ownVariables } from "../../../ports/pod-fields.ts"
import type { Manifest } from "./manifest.ts"
import { checked, type KubernetesObject, objectNamed } from "./objects.ts"
import type { Report } from "./report.ts"
import { type ShellText, shellWord, withPort } from "./shell-word.ts"

export type Environment = {
  /** Becomes `run.env`. */
  readonly env: Readonly<Record<string, string>>
  /** Variables that only the start command can give, such as `LISTEN=$PORT`. */
  readonly assignments: readonly string[]
  /** Variables that refer to objects of the cluster, as Kubernetes writes them. */
  readonly references: { readonly env?: readonly object[]; readonly envFrom?: readonly object[] }
}

const text = Type.Optional(Type.String())
const Reference = Type.Optional(
  Type.Object({ name: Type.String(), key: Type.String(), optional: Type.Optional(Type.Boolean()) }),
)
const Variable = Type.Object({
  name: Type.String(),
  value: Type.Optional(Type.Union([Type.String(), Type.Null()])),
  valueFrom: Type.Optional(
    Type.Object({
      secretKeyRef: Reference,
      configMapKeyRef: Reference,
      fieldRef: Type.Optional(Type.Object({ fieldPath: Type.String(), apiVersion: text })),
      resourceFieldRef: Type.Optional(
        Type.Object({ resource: Type.String(), containerName: text, divisor: Type.Optional(Type.Unknown()) }),
      ),
    }),
  ),
})
const Named = Type.Optional(Type.Object({ name: Type.String(), optional: Type.Optional(Type.Boolean()) }))
const Source = Type.Object({
  prefix: text,
  secretRef: Named,
  configMapRef: Named,
})

const ConfigMap = Type.Object({ data: Type.Optional(Type.Record(Type.String(), Type.String())) })

const usage = /(?<!\$)\$\(([A-Za-z_]\w*)\)/
const secretName =
  /(PASS(WORD|WD|PHRASE)?|SECRET|TOKEN|CREDENTIALS?|(API|ACCESS|PRIVATE|SIGNING|ENCRYPTION)_?KEY)$/i
const login = /:\/\/[^/\s:@]*:[^/\s@]+@/

/** Whether a value holds a secret itself; `$(NAME)` only refers to one. */
export function holdsSecret(name: string, value: string): boolean {
  const literal = value.split(usage).filter((_, i) => i % 2 === 0)
  const hasOwnText = value === "" || literal.some((part) => part !== "")
  return (secretName.test(name) && hasOwnText) || login.test(literal.join(""))
}

/**
 * The variables of a container. Secrets are never written: the report says how to give them as runtime
 * configuration.
 */
export function environmentOf(
  container: Manifest,
  {
    app,
    port,
    objects,
  }: {
    readonly app: string
    readonly port: number | undefined
    readonly objects: readonly KubernetesObject[]
  },
  report: Report,
): Environment {
  const at = container.at("env")
  const values = new Map<string, string>()
  const secrets = new Set<string>()
  const references = new Map<string, Static<typeof Variable>>()
  const assignments: string[] = []

  const secret = (name: string): void => {
    secrets.add(name)
    values.delete(name)
    report.dropped(
      `${at}[${name}]`,
      `a secret, so it was omitted; to provide it in the file $IMMUNITY_CONFIGURATION_FILE, run: immunity config set ${app} --secret ${name} --reason imported --yes < FILE`,
    )
  }
  const refer = (variable: Static<typeof Variable>, from: string): void => {
    const what = `${at}[${variable.name}] from ${from}`
    if (ownVariables.test(variable.name)) return report.changed(what, ownValue)
    values.delete(variable.name)
    references.set(variable.name, variable)
    report.mapped(what, "run.pod: its value is read in the cluster, and not written")
  }
  const keep = (name: string, value: string): void => {
    if (holdsSecret(name, value)) return secret(name)
    references.delete(name)
    values.set(name, value)
  }
  const set = (name: string, value: string): void => {
    const parts = value.split(usage)
    const open = parts.filter((part, i) => i % 2 === 1 && !values.has(part))
    const text = parts
      .map((part, i) => (i % 2 === 0 ? part : (values.get(part)?.replaceAll("$", "$$$$") ?? `$(${part})`)))
      .join("")
    if (holdsSecret(name, text) || open.some((used) => secrets.has(used))) return secret(name)
    if (open.some((used) => references.has(used) || envFrom.length > 0))
      return refer({ name, value: text }, open.join(", "))
    keep(name, text.replaceAll("$$", "$"))
  }
  const configMap = (name: string): Readonly<Record<string, string>> | undefined => {
    const found = objectNamed(objects, "ConfigMap", name)
    return found && (checked(ConfigMap, found, `the ConfigMap ${name}`).data ?? {})
  }

  const envFrom = (container.take("envFrom", Type.Array(Source)) ?? []).filter((source) => {
    const { prefix = "", configMapRef, secretRef } = source
    const data = configMapRef && configMap(configMapRef.name)
    for (const [key, value] of Object.entries(data ?? {})) keep(prefix + key, value)
    if (!data)
      report.mapped(
        `${container.at("envFrom")} ${secretRef ? `Secret ${secretRef.name}` : `ConfigMap ${configMapRef?.name}`}`,
        "run.pod: its values are read in the cluster, and not written",
      )
    return !data
  })

  for (const variable of container.take("env", Type.Array(Variable)) ?? []) {
    const { name, value, valueFrom } = variable
    const { secretKeyRef, configMapKeyRef, fieldRef, resourceFieldRef } = valueFrom ?? {}
    const found = configMapKeyRef && configMap(configMapKeyRef.name)?.[configMapKeyRef.key]
    if (found !== undefined) keep(name, found)
    else if (fieldRef?.fieldPath === "metadata.name") {
      const refusal = refusalOf(name, "")
      if (refusal === undefined) assignments.push(`${name}="$IMMUNITY_INSTANCE"`)
      report.changed(
        `${at}[${name}] from ${fieldRef.fieldPath}`,
        refusal ?? "start sets it to the id of the instance",
      )
    } else if (
      fieldRef?.fieldPath.startsWith("metadata.labels") ||
      fieldRef?.fieldPath.startsWith("metadata.annotations")
    )
      report.dropped(
        `${at}[${name}] from ${fieldRef.fieldPath}`,
        "Immunity's pods have labels of their own: write a value into run.env if the application needs one",
      )
    else if (valueFrom)
      refer(
        variable,
        secretKeyRef
          ? `Secret ${secretKeyRef.name}`
          : configMapKeyRef
            ? `ConfigMap ${configMapKeyRef.name}`
            : (fieldRef?.fieldPath ?? resourceFieldRef?.resource ?? Object.keys(valueFrom).join()),
      )
    else set(name, value ?? "")
  }

  for (const [name, value] of values) {
    const written = withPort(value, name, port)
    const how = refusalOf(name, value)
    if (how !== undefined) report.changed(`${at}[${name}] ${JSON.stringify(value.slice(0, 80))}`, how)
    else if (isText(written)) continue
    else {
      assignments.push(`${name}=${shellWord(written)}`)
      report.changed(
        `${at}[${name}] ${JSON.stringify(value)}`,
        "start sets it, with the port that each instance is given",
      )
    }
    values.delete(name)
  }
  if (values.size > 0) report.mapped(`${at}: ${[...values.keys()].join(", ")}`, "run.env")
  return {
    env: Object.fromEntries(values),
    assignments,
    references: {
      ...(references.size > 0 ? { env: [...references.values()] } : {}),
      ...(envFrom.length > 0 ? { envFrom } : {}),
    },
  }
}

const ownValue = "Immunity sets it for each instance"

const isText = (written: ShellText): boolean => written.every((part) => typeof part === "string")

/** Why a variable is not allowed in `run.env`; undefined if it is. */
function refusalOf(name: string, value: string): string | undefined {
  if (ownVariables.test(name)) return ownValue
  if (!/^(?!LD_)[A-Za-z_]\w{0,200}$/.test(name))
    return "left out: names in run.env have letters, digits and _, and do not begin with LD_"
  if (value.length > maxima.variable || value.includes("\0"))
    return `left out: a value in run.env has at most ${maxima.variable} characters`
  return undefined
}
