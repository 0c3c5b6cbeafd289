import { randomBytes } from "node:crypto"
import { appendFileSync, existsSync } from "node:fs"
import { chmod, mkdir, readdir } from "node:fs/promises"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"
import { initFolder } from "../../../core/model/services.ts"
import { errorText } from "../../../lib/error-text.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import type { ServiceContainerSpec } from "../../../providers/containers/service-body.ts"
import type { ServiceContainers } from "../../../providers/containers/service-containers.ts"
import { type ImageScripts, loginVariables } from "../../engines/official-image.ts"
import { importFile } from "../../engines/shell.ts"
import { startContainer } from "../container-runtime.ts"
import { containerOf, containersOf, networkOf } from "../containers.ts"
import { type ImageSoftware, logOf } from "../records.ts"
import { type Runtime, type StoredService, scriptFailure, stopGraceMs, withLowPriority } from "../runtime.ts"
import { fileMounts, filesIn } from "./mounted-files.ts"
import { privateRevision, removePrivateServers } from "./private-servers.ts"
import { type AppliedContainer, isInitScript, officialImageOf, tmpfsOf } from "./settings.ts"
import { volumeMounts } from "./volumes.ts"

/** Where scripts run. */
const workInside = "/.immunity"
/** Init scripts may load much data. */
const privateStartMinutes = 20

/** Runs a service of a Compose file with its image's own entrypoint, user and folders. */
export class ComposeRuntime implements Runtime {
  readonly #service: StoredService
  readonly #image: ImageSoftware
  readonly #container: AppliedContainer
  readonly #scripts: ImageScripts | undefined
  readonly #name: string
  readonly #data: string
  #unpublishedAt: string | undefined

  constructor(service: StoredService, image: ImageSoftware, container: AppliedContainer) {
    this.#service = service
    this.#image = image
    this.#container = container
    this.#scripts = officialImageOf(service.storage.definition)?.scripts
    this.#name = containerOf(service)
    this.#data = join(service.folder, "data")
  }

  /** A database is initialised here, so storage whose init scripts have not finished never gets into place. */
  async create(signal: AbortSignal): Promise<void> {
    const scripts = this.#scripts
    if (!scripts) return
    const hasDump = existsSync(join(this.#data, importFile))
    await this.#withPrivateServer({ initialises: !hasDump }, signal, async (run) => {
      const folder = (await run(`: >created\n${scripts.locate}`)).trim().split("\n").at(-1) ?? ""
      if (!existsSync(join(this.#data, "created")))
        throw new Error(
          `the container engine cannot access ${this.#data}; services need an engine on the same machine as the agent`,
        )
      // A cache may live in memory.
      const isCache = this.#service.storage.definition.engine === "redis"
      const inMemory = this.#container.mounts.flatMap(({ kind, target }) =>
        kind === "tmpfs" && isCache ? target : [],
      )
      if (!isWithin(folder, [...this.#image.volumes, ...inMemory]))
        throw new Error(
          `it keeps its data in "${folder}", which is not in a volume; mount one there in the Compose file`,
        )
      if (hasDump) await run(scripts.populate)
    })
  }

  /** Unlike in other runtimes, the code finds a running server. No client can reach that. */
  runAlone(code: string, signal: AbortSignal, env: Readonly<Record<string, string>> = {}): Promise<void> {
    return this.#withPrivateServer({ initialises: false }, signal, async (run) => void (await run(code, env)))
  }

  async #withPrivateServer(
    { initialises }: { readonly initialises: boolean },
    signal: AbortSignal,
    work: (run: (code: string, env?: Readonly<Record<string, string>>) => Promise<string>) => Promise<void>,
  ): Promise<void> {
    const [containers, name] = [
      await containersOf(this.#service),
      `private-${randomBytes(6).toString("hex")}`,
    ]
    await removePrivateServers(this.#service, this.#service.folder)
    await chmod(this.#data, 0o777)
    for (const file of await readdir(this.#data))
      if (file.startsWith(importFile)) await chmod(join(this.#data, file), 0o666)
    const { names, options } = this.#container
    const extraHosts = [...(options.extraHosts ?? []), ...names.map((one) => `${one}:127.0.0.1`)]
    await containers.create(name, privateRevision(this.#service.folder), {
      ...(await this.#spec(containers, this.#data, initialises)),
      compose: { settings: this.#settings, options: { ...options, extraHosts } },
      // An init script may download something.
      network: initialises ? { name: networkOf(this.#service).name, aliases: [] } : undefined,
    })
    // After a failure it is killed, because Redis would overwrite its files while it stops.
    await using _ = { [Symbol.asyncDispose]: () => containers.kill(name) }
    await containers.start(name)
    await this.#awaitServer(containers, name, initialises, signal)
    await work((code, env) => text(this.#exec(containers, name, code, signal, env)))
    await containers.stop(name, this.#graceMs)
  }

  async #awaitServer(
    containers: ServiceContainers,
    name: string,
    isLogged: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const deadline = performance.now() + privateStartMinutes * 60_000
    const probe = (): Promise<string | undefined> =>
      text(this.#exec(containers, name, `exec >&2; ${this.#scripts?.probe}`, signal)).then(
        () => undefined,
        errorText,
      )
    let problem = await probe()
    for (; problem !== undefined && (await containers.find(name))?.isRunning; problem = await probe()) {
      if (performance.now() > deadline || /NOAUTH|WRONGPASS/.test(problem))
        throw new Error(
          `it does not accept its own login on port ${this.#service.storage.definition.port}: ${problem}`,
        )
      await setTimeout(300, undefined, { signal })
    }
    signal.throwIfAborted()
    const chunks: Uint8Array[] = []
    await containers.output(name, { tail: "1000" }, (chunk) => chunks.push(chunk), signal)
    if (isLogged) appendFileSync(logOf(this.#service), Buffer.concat(chunks), { mode: 0o600 })
    if (problem === undefined) return
    const end = String(Buffer.concat(chunks)).split("\n").slice(-30).join("\n")
    const { message } = scriptFailure(this.#service, end)
    if (!isLogged) throw new Error(`it exits while it starts: ${message}`)
    const { app, spec } = this.#service.record
    // A preview gets no secrets, and a new application has no configuration yet.
    const lacksPassword =
      this.#container.login?.password === "" && officialImageOf(spec.definition)?.withoutPassword
    throw new Error(
      lacksPassword
        ? `it exits while it initialises its storage, and its variables give it no password. Store their values with immunity config import ${app} FILE --reason WHY, and it starts again. Its error is: ${message}`
        : `it exits while it initialises its storage: ${message}`,
    )
  }

  async isRunning(): Promise<boolean> {
    const found = await (await containersOf(this.#service)).poll(this.#name)
    this.#unpublishedAt = found?.unpublishedAt
    return found?.isRunning === true && found.revision === this.#service.storage.id
  }

  get unpublishedAt(): string | undefined {
    return this.#unpublishedAt
  }

  /** Its password may be a weak one, so no port is published where other machines might reach it. */
  async start(): Promise<void> {
    const { storage, record, folder } = this.#service
    await removePrivateServers(this.#service, folder)
    await startContainer(this.#service, async (containers) => ({
      ...(await this.#spec(containers, await this.#openFolder("work"), true)),
      network: { name: networkOf(this.#service).name, aliases: this.#container.names },
      published:
        (await containers.loopbackPorts()).reach === "server"
          ? { inside: storage.definition.port, outside: record.port }
          : undefined,
    }))
  }

  async stop(): Promise<void> {
    await (await containersOf(this.#service)).stop(this.#name, this.#graceMs)
  }

  async *run(code: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    yield* this.#exec(await containersOf(this.#service), this.#name, code, signal)
  }

  async attach(code: string): Promise<number> {
    return (await containersOf(this.#service)).attach(this.#name, shell(code), this.#variables)
  }

  /** Runs the `healthcheck` of the Compose file, and returns why it has failed. */
  async checkHealth(signal: AbortSignal): Promise<string | undefined> {
    const { healthCommand = [] } = this.#container
    if (healthCommand.length === 0) return undefined
    const output = (await containersOf(this.#service)).exec(this.#name, healthCommand, signal)
    let step = await output.next()
    while (!step.done) step = await output.next()
    const { code, output: errors } = step.value
    return code === 0
      ? undefined
      : `its healthcheck ends with code ${code}: ${scriptFailure(this.#service, errors).message}`
  }

  async *#exec(
    containers: ServiceContainers,
    name: string,
    code: string,
    signal: AbortSignal,
    env: Readonly<Record<string, string>> = {},
  ): AsyncGenerator<Uint8Array> {
    const result = yield* containers.exec(name, withLowPriority(shell(code)), signal, {
      ...this.#variables,
      ...env,
    })
    if (result.code !== 0) throw scriptFailure(this.#service, result.output)
  }

  /** Without `hasInitScripts`, an empty folder also hides those that the image contains. */
  async #spec(
    containers: ServiceContainers,
    work: string,
    hasInitScripts: boolean,
  ): Promise<ServiceContainerSpec> {
    const { options } = this.#container
    const files = fileMounts(filesIn(this.#data, this.#container), this.#container)
    const isHidden = !hasInitScripts
    return {
      image: this.#image.id,
      compose: { settings: this.#settings, options },
      mounts: [
        ...(await volumeMounts(this.#service, this.#image, containers)),
        ...files.filter(({ at }) => !(isHidden && isInitScript({ target: at }))),
        ...(isHidden ? [{ source: await this.#openFolder("empty"), at: initFolder, writable: false }] : []),
        ...(this.#scripts ? [{ source: work, at: workInside, writable: true }] : []),
      ],
      tmpfs: tmpfsOf(this.#container),
    }
  }

  async #openFolder(name: string): Promise<string> {
    const folder = join(this.#data, name)
    if (await mkdir(folder, { recursive: true })) await chmod(folder, 0o777)
    return folder
  }

  /** RabbitMQ and others keep their data under their host name, so it is the name of the storage. */
  get #settings(): AppliedContainer {
    return { ...this.#container, hostname: this.#container.hostname ?? this.#service.record.spec.name }
  }

  get #variables(): Readonly<Record<string, string>> {
    const { login, names } = this.#container
    return login ? loginVariables(login, this.#service.storage.definition.port, names[0] ?? "") : {}
  }

  get #graceMs(): number {
    return Math.min(Math.max(stopGraceMs, this.#container.options.stopGrace ?? 0), 2 * stopGraceMs)
  }
}

const shell = (code: string): readonly string[] => [
  "sh",
  "-c",
  `set -e; umask 077; cd ${workInside}\n${code}`,
]
