import { randomBytes } from "node:crypto"
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, isAbsolute, join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { exit, Stop } from "../lib/exit.ts"

/** The paths of a server's data. */
export type Folders = {
  readonly root: string
  readonly store: string
  readonly git: string
  readonly agent: string
  readonly router: string
  /** The servers that have joined, and the authority that signs their certificates. */
  readonly servers: string
  readonly token: string
  /** The token with which instances push measurements. */
  readonly pushToken: string
  readonly webhookSecret: string
  /** Addresses of webhooks, one file each. */
  readonly webhooks: string
  /** For each application of a connected Git host, the name of its address in `webhooks`. */
  readonly gitHosts: string
  /** Keys of systems with metrics, one file each. */
  readonly metricKeys: string
  /** Users, roles and tokens. */
  readonly access: string
  /** The key that seals secrets in configurations. */
  readonly secretsKey: string
}

/** The paths below one root; the agent's folder and the token may lie elsewhere. */
export function foldersIn(
  given: string,
  {
    agentDir,
    tokenFile,
    secretsKeyFile,
  }: {
    readonly agentDir?: string | undefined
    readonly tokenFile?: string | undefined
    readonly secretsKeyFile?: string | undefined
  } = {},
): Folders {
  const root = resolve(given)
  const shared = resolve(agentDir ?? root)
  for (const folder of [root, shared]) makeFolder(folder, agentFolderMode())
  for (const folder of [join(root, "git"), join(shared, "router")]) makeFolder(folder, 0o700)
  return {
    root,
    store: join(root, "immunity.db"),
    git: join(root, "git"),
    agent: join(shared, "agent"),
    router: join(shared, "router"),
    servers: join(shared, "servers"),
    token: tokenFile ? resolve(tokenFile) : join(root, "token"),
    pushToken: join(root, "push-token"),
    webhookSecret: join(root, "webhook-secret"),
    webhooks: join(root, "webhooks"),
    gitHosts: join(root, "forges"),
    metricKeys: join(root, "metric-keys"),
    access: join(root, "access.json"),
    secretsKey: secretsKeyFile ? resolve(secretsKeyFile) : join(root, "secrets-key"),
  }
}

/** Creates a folder and its parents. Throws a `Stop` that names the obstacle. */
export function makeFolder(folder: string, mode: number): void {
  try {
    makeEach(folder, mode)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const because =
      code === "EEXIST" || code === "ENOTDIR"
        ? "a file with that name exists"
        : error instanceof Error
          ? error.message
          : code
    throw new Stop(exit.usage, `${folder} cannot be created: ${because}. Choose a writable folder with --dir`)
  }
}

/** Creates one level at a time: below /proc, Node's `recursive` option never returns. */
function makeEach(folder: string, mode: number): void {
  if (isFolder(folder)) return
  if (dirname(folder) !== folder) makeEach(dirname(folder), mode)
  try {
    mkdirSync(folder, { mode })
  } catch (error) {
    // Another process may have created it meanwhile.
    if (!isFolder(folder)) throw error
  }
}

const isFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false

/**
 * As root, instances run as separate users, who must be able to traverse the folders above theirs, not to
 * read them; secret files have a mode of their own.
 */
export const agentFolderMode = (): number => (process.getuid?.() === 0 ? 0o711 : 0o700)

/** The token that every change through the API requires. */
export const tokenIn = (folders: Folders): string =>
  secretIn(folders.token, () => randomBytes(32).toString("base64url"))

/** The key that signs webhooks, as Standard Webhooks defines it. */
export const webhookSecretIn = (folders: Folders): string =>
  secretIn(folders.webhookSecret, () => `whsec_${randomBytes(32).toString("base64")}`)

/** The file in an agent's folder that names the socket of its container engine. */
export const engineFile = "engine-socket"

/** The prefix and label of an agent's containers: created once, unique to this agent. */
export function keyIn(agentDir: string): string {
  const file = join(agentDir, "container-key")
  if (!existsSync(file)) writeFileSync(file, `${randomBytes(6).toString("hex")}\n`, { mode: 0o600 })
  const key = readFileSync(file, "utf8").trim()
  if (/^[0-9a-f]{12}$/.test(key)) return key
  throw new Stop(
    exit.settings,
    `${file} must contain the 12 hex digits that label this agent's containers; restore it from a backup`,
  )
}

/** The key that seals secrets in configurations; without it, they cannot be read again. */
export const secretsKeyIn = (folders: Folders): string =>
  secretIn(folders.secretsKey, () => randomBytes(32).toString("base64url"))

/** A server secret, generated at first start and readable only by its owner. */
function secretIn(file: string, make: () => string): string {
  if (!existsSync(file)) writeFileSync(file, `${make()}\n`, { mode: 0o600 })
  if (statSync(file).mode & 0o077) {
    throw new Stop(
      exit.settings,
      `${file} is readable by other users; run chmod 600 on it, or delete it to generate a new secret`,
    )
  }
  const secret = readFileSync(file, "utf8").trim()
  if (secret.length < 32)
    throw new Stop(
      exit.settings,
      `the secret in ${file} is too short (${secret.length} characters); delete the file to generate a new one`,
    )
  return secret
}

/** The command line of this program, for its child processes. */
export const ownArgv = (...args: readonly string[]): readonly string[] => [
  process.execPath,
  "--disable-warning=ExperimentalWarning",
  fileURLToPath(new URL("../main.js", import.meta.url)),
  ...args,
]

/** The PATH of jobs and instances without a Node of their own: this Node, then the server's programs. */
export const toolPath = (): string => asPath(`${dirname(process.execPath)}:${serverPath()}`)

/** The system's folders, then the agent's own PATH. */
export const serverPath = (): string => asPath(`/usr/local/bin:/usr/bin:/bin:${process.env.PATH ?? ""}`)

export const asPath = (folders: string): string =>
  [...new Set(folders.split(":").filter(isAbsolute))].join(":")
