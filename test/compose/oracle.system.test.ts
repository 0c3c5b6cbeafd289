// Compose itself is the oracle: each container must be the one that it creates, but for what the manual lists.
import { execFile } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { afterAll, expect, it, onTestFinished } from "vitest"
import { artifactFolder } from "../../src/agent/artifacts/artifacts.ts"
import { policyIn, readProduct } from "../../src/config/compose/compose.fixture.ts"
import type { Declaration } from "../../src/config/compose/schema.ts"
import { fileKey } from "../../src/core/model/compose/model.ts"
import { mapValues } from "../../src/core/model/map-values.ts"
import { serviceServer } from "../../src/data/services/service-server.ts"
import { openServices } from "../../src/data/services/services.ts"
import { containerProviders } from "../../src/installation/container-providers.ts"
import { serviceSpec } from "../../src/testing/service-specs.ts"
import type { RealEngine } from "../support/engine.ts"
import { fetchedPrograms } from "../support/fetched.ts"
import { postgresMajor, standInPostgres } from "../support/stand-in-databases.ts"
import { type Project, projects } from "./oracle-projects.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

/** What is compared, such as `env PORT` or `mount /data`. */
type Facts = Readonly<Record<string, string>>
type Containers = Readonly<Record<string, Facts>>
type Difference = { container: string; fact: string; compose?: string; immunity?: string }

type Allowance = (difference: Difference, project: Project) => boolean

/** The section "Differences from Compose" of docs/deploy/compose.md, as far as `docker inspect` shows it. */
const listed: Readonly<Record<string, Allowance>> = {
  "It also has Immunity's variables": ({ fact, compose }) =>
    compose === undefined && /^env IMMUNITY_(RELEASE|REGION|INSTANCE|HOST|CACHE_NAMESPACE)$/.test(fact),
  "A name in `environment` that has no value leaves the image's variable": ({ compose }) =>
    compose === removed,
  "Compose's generated names do not exist": ({ container, fact, immunity }) =>
    immunity === undefined && [`name shop-${container}-1`, `name ${container}-1`].includes(fact),
  "A service's own host name is its name": ({ container, fact, compose, immunity }, project) =>
    isService(project, container) && fact === "host name" && compose === "its ID" && immunity === container,
  "A database also has the folder /.immunity": ({ container, fact }, project) =>
    isService(project, container) && fact === "mount /.immunity",
  "Paths under `data` are mounts": ({ container, fact, compose }, project) =>
    compose === undefined && dataOf(project, container).some((path) => fact === `mount ${path}`),
  "A data file is a link into /.immunity-data": ({ container, fact }, project) =>
    dataOf(project, container).some(
      (one) =>
        typeof one === "object" &&
        (fact === `mount ${one.file}` || fact.startsWith("mount /.immunity-data/")),
    ),
  "A folder with a private certificate replaces certbot's": ({ fact, immunity }) =>
    fact === "mount /etc/letsencrypt" && immunity !== undefined,
  "The server's time zone is not mounted": ({ fact, immunity }) =>
    fact === "mount /etc/localtime" && immunity === undefined,
}

const removed = "removed from the image's"

const isService = ({ keys }: Project, name: string): boolean => keys.compose.services[name] === "service"

function dataOf({ keys }: Project, name: string): NonNullable<Declaration["data"]> {
  const declared = keys.compose.services[name]
  return (typeof declared === "object" && declared.data) || []
}

const program = join(fetchedPrograms("compose", "IMMUNITY_COMPOSE"), "docker-compose")
const engine = existsSync(program) && postgresMajor ? await dockerWithStandIns() : undefined
if (engine) await standInPostgres(engine.socket, "postgres:latest")
afterAll(() => engine?.close())

it.skipIf(!engine).for(projects.map((project) => [project.cases.join("; "), project] as const))(
  "creates the containers that Compose does: %s",
  { timeout: 300_000 },
  async ([, project]) => {
    if (!engine) return
    const expected = await withCompose(engine, project)

    const actual = await withImmunity(engine, project)

    const running = Object.entries(project.keys.compose.services).filter(([, role]) => role !== "none")
    const unlisted = running
      .flatMap(([name]) => differences(name, expected[name], actual[name]))
      .filter((difference) => !Object.values(listed).some((allows) => allows(difference, project)))
    expect(unlisted.map((difference) => JSON.stringify(difference))).toEqual([])
  },
)

function differences(container: string, compose?: Facts, immunity?: Facts): readonly Difference[] {
  if (!compose || !immunity)
    throw new Error(`${compose ? "Immunity" : "Compose"} has not created ${container}`)
  return Object.keys({ ...compose, ...immunity })
    .filter((fact) => compose[fact] !== immunity[fact])
    .map((fact) => ({ container, fact, compose: compose[fact], immunity: immunity[fact] }))
}

async function withCompose(engine: RealEngine, project: Project): Promise<Containers> {
  const { keys, committed, uncommitted, values = {} } = project
  const dotEnv = Object.entries(values).map(([name, value]) => `${name}='${value}'\n`)
  const cwd = folderWith(engine, { ...committed, ...uncommitted, ".env": dotEnv.join("") })
  const files = (keys.compose.files ?? []).flatMap((file) => ["--file", file])
  // The classic builder needs no plugin.
  const env = { DOCKER_HOST: `unix://${engine.socket}`, HOME: engine.folder(), DOCKER_BUILDKIT: "0" }
  const compose = (...args: readonly string[]) =>
    promisify(execFile)(program, ["--project-name", "shop", ...files, ...args], { cwd, env })
  // What the owner's CI does for an image without a build.
  if (committed["compose.yml"]?.includes(ownImage)) engine.command("build", "--tag", ownImage, cwd)
  try {
    await compose("create", "--build")
    return containersIn(engine, ({ Config }) => Config.Labels["com.docker.compose.service"])
  } finally {
    await compose("down", "--volumes")
  }
}

const ownImage = "registry.example.com/shop/api"

/** It waits for no group to be healthy, because a container has all that is compared once it is created. */
async function withImmunity(engine: RealEngine, project: Project): Promise<Containers> {
  const { keys, committed, uncommitted = {}, values } = project
  const { build, run, processes = [] } = policyIn(readProduct(keys, committed))
  const [dir, signal] = [engine.folder(), AbortSignal.timeout(240_000)]
  const artifacts = artifactFolder(join(dir, "artifacts"))
  const { builder, compute } = await containerProviders({ dir, socket: engine.socket, artifacts, path: "" })
  const files = Object.entries(uncommitted).map(([path, text]) => [fileKey(path), text] as const)
  const stored = { ...values, ...Object.fromEntries(files) }
  const configuration = { version: 1, values: mapValues(stored, (plain) => ({ plain })) }
  const release = "a".repeat(40)
  const built = await builder.build(
    {
      ...{ job: "shop-build-1", commit: release, command: undefined, output: ".", timeout: 240_000 },
      ...{ workspace: folderWith(engine, committed), scratch: engine.folder(), network: "none" },
      ...{ images: build.images, variables: stored },
    },
    () => undefined,
    signal,
  )
  if (built.kind === "failed") throw new Error(built.because)
  const { digest } = built

  const server = { ...serviceServer(dir, engine.socket), runsContainers: true, changed: () => undefined }
  const services = await openServices(server)
  onTestFinished(() => services.stopAll().then(engine.clear), 120_000)
  for (const { name, definition, container } of run.services ?? []) {
    const inputs = container && { container, env: run.env, configuration, takenNames: [] }
    const source = { release, digest }
    await services.apply("shop", serviceSpec(definition, { name, source, inputs, prefersImage: true }))
  }
  const unready = () => services.list().filter(({ state }) => state !== "ready")
  await expect.poll(() => unready().every(({ state }) => state === "failed"), { timeout: 120_000 }).toBe(true)
  expect(unready().map(({ problem }) => problem)).toEqual([])

  for (const { service } of [{ service: undefined }, ...processes]) {
    const compose = run.compose && {
      ...run.compose,
      ...(service && { main: service, isWorker: true as const }),
    }
    const id = `shop-${service ?? "web"}`
    const spec = { id, server: "local", region: "production", release, digest, run: { ...run, compose } }
    const connected = await services.connect("shop", { ...spec, configuration }, "instance")
    await compute.start(connected, { app: "shop", epoch: 1, generation: 1 }, signal)
    onTestFinished(() => compute.stop(id, 0, signal).then(() => compute.forget(id)), 120_000)
  }
  return containersIn(engine, ({ Name }) => /(?:_|\.production\.)([^_]+)$/.exec(Name)?.[1])
}

function folderWith(engine: RealEngine, files: Facts): string {
  const folder = engine.folder()
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  return folder
}

type Words = readonly string[] | null
type Inspected = {
  Id: string
  Name: string
  Path: string
  Args: Words
  Config: { Env: Words; User: string; WorkingDir: string; Hostname: string; Labels: Facts }
  HostConfig: { Tmpfs?: Facts | null }
  Mounts: readonly { Type: string; Source: string; Destination: string; RW: boolean }[]
  NetworkSettings: { Networks: Record<string, { Aliases: Words; Links: Words }> }
}

function containersIn(engine: RealEngine, nameOf: (container: Inspected) => string | undefined): Containers {
  const ids = engine.command("ps", "--all", "--quiet").trim().split("\n")
  const all: readonly Inspected[] = JSON.parse(engine.command("inspect", ...ids))
  return Object.fromEntries(all.map((container) => [nameOf(container), factsOf(container, all)]))
}

function factsOf(container: Inspected, all: readonly Inspected[]): Facts {
  const { Id, Name, Path, Args, Config, HostConfig, Mounts } = container
  const networksOf = ({ NetworkSettings }: Inspected) => Object.values(NetworkSettings.Networks)
  const linked = all
    .flatMap(networksOf)
    .flatMap(({ Links }) => Links ?? [])
    .flatMap((link) => (link.startsWith(`${Name.slice(1)}:`) ? link.slice(Name.length) : []))
  // Docker also resolves the host name of a running container.
  const names = [...networksOf(container).flatMap(({ Aliases }) => Aliases ?? []), ...linked, Config.Hostname]
  const contentOf = (source: string): string =>
    statSync(source, { throwIfNoEntry: false })?.isFile() ? `file ${readFileSync(source, "utf8")}` : "folder"
  return Object.fromEntries([
    ["command", JSON.stringify([Path, ...(Args ?? [])])],
    ["user", Config.User],
    ["working folder", Config.WorkingDir],
    ["host name", Id.startsWith(Config.Hostname) ? "its ID" : Config.Hostname],
    ...(Config.Env ?? []).map((one) => [...`env ${one}`.split(/=(.*)/s, 2), removed]),
    ...Object.keys(HostConfig.Tmpfs ?? {}).map((target) => [`mount ${target}`, "tmpfs"]),
    ...Mounts.map(({ Type, Source, Destination, RW }) => [
      `mount ${Destination}`,
      Type === "tmpfs" ? Type : `${RW ? "writable" : "read-only"} ${contentOf(Source)}`,
    ]),
    ...names.filter((name) => !Id.startsWith(name)).map((name) => [`name ${name}`, "resolves"]),
  ])
}
