import { SecretMask } from "../../agent/logs/secret-mask.ts"
import { fillIn } from "../../core/model/services.ts"
import { engineOf, serviceAddress } from "../engines/index.ts"
import type { Scripts } from "../engines/scripts.ts"
import type { LocalService, Storage } from "./records.ts"

/** A service with one folder of storage. */
export type StoredService = LocalService & { readonly folder: string; readonly storage: Storage }

/** Runs the server of one storage, as a program of the machine or as a container. It outlives the agent. */
export type Runtime = {
  /** Fills the folder, which is empty but for the file to import. */
  create(signal: AbortSignal): Promise<void>
  /** Runs shell code in the folder while the server is not running. No other user can reach its sockets. */
  runAlone(code: string, signal: AbortSignal): Promise<void>
  isRunning(): Promise<boolean>
  /** The IP address of a container that publishes no port, as of the last call of `isRunning`. */
  readonly unpublishedAt?: string | undefined
  /** Call it only if the server is not running. */
  start(): Promise<void>
  /** Resolves once the server has exited. */
  stop(): Promise<void>
  /** Runs shell code beside the running server at a low priority, and yields its output. Throws if the code fails. */
  run(code: string, signal: AbortSignal): AsyncIterable<Uint8Array>
  /** Runs shell code beside the running server with the input and output of this process. Returns its exit code. */
  attach(code: string): Promise<number>
}

/** A database needs time to write its buffers. Killing it after that loses nothing, but slows its next start. */
export const stopGraceMs = 60_000

/** The scripts that do not depend on who starts the server. */
export type ClientScripts = Omit<Scripts, "initialize" | "serve" | "stopSignal">

/** Undefined for an image without an engine. */
export function scriptsOf({ definition }: Pick<Storage, "definition">): ClientScripts | undefined {
  const engine = engineOf(definition)
  return definition.compose ? engine?.officialImage.scripts : engine?.scripts
}

export const maskOf = ({ record }: LocalService): SecretMask =>
  new SecretMask([record.password, ...(record.secrets ?? [])])

/** Shell code that prints the path of the program by which an engine is recognized. */
export const findProgram = (definition: Storage["definition"]): string =>
  (engineOf(definition)?.programs ?? []).map((name) => `command -v ${name}`).join(" || ")

/** The declared variables and arguments of the server. */
export function settingsOf({
  record,
  storage: { definition },
}: StoredService): Pick<Storage["definition"], "env" | "args"> {
  const address = serviceAddress(definition, {
    host: record.spec.name,
    port: definition.port,
    password: record.password,
  })
  return {
    env: Object.fromEntries(
      Object.entries(definition.env).map(([name, text]) => [name, fillIn(text, address)]),
    ),
    args: definition.args.map((text) => fillIn(text, address)),
  }
}

/** Runs a command at a low priority if the image has `nice`. */
export const withLowPriority = (command: readonly string[]): readonly string[] => [
  "sh",
  "-c",
  'command -v nice >/dev/null && exec nice "$@"; exec "$@"',
  "sh",
  ...command,
]

/** The error of shell code, from its output. Lines after the first error may quote rows. */
export function scriptFailure(service: LocalService, output: string): Error {
  const lines = maskOf(service).replace(output).trim().split("\n")
  const line = lines.find((one) => /\b(error|fatal|failed|can't)\b/i.test(one)) ?? lines.at(-1)
  return new Error(line?.trim().slice(0, 300) || "it failed without output")
}
