import { type ChildProcess, execFile, execFileSync, spawn } from "node:child_process"
import { appendFileSync, chownSync, existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"

const versions = "/usr/lib/postgresql"

/**
 * The folder of the PostgreSQL programs of Debian; undefined, with one message, when they are not installed.
 */
export const postgresBin: string | undefined = (() => {
  const newest = existsSync(versions)
    ? readdirSync(versions).sort((a, b) => Number(b) - Number(a))[0]
    : undefined
  if (newest) return join(versions, newest, "bin")
  console.error(`SKIPPED: no PostgreSQL in ${versions}. Install Debian's package postgresql.`)
  return undefined
})()

/** A temporary PostgreSQL with its own data folder and socket. */
export class PostgresServer {
  readonly #dir: string
  readonly #bin: string
  /** The account that it runs as, where that is another one. */
  readonly user: { readonly uid?: number; readonly gid?: number }
  readonly #listen: { readonly host: string; readonly port: number } | undefined
  #child: ChildProcess | undefined
  /** The server whose data are copied before the first start. */
  #primary: PostgresServer | undefined

  /**
   * With `listen`, the server also accepts network connections at that address. With `primary`, it is a
   * standby named `standby`, which replicates that server until its promotion.
   */
  constructor(
    bin: string,
    listen?: { readonly host: string; readonly port: number },
    primary?: PostgresServer,
  ) {
    this.#bin = bin
    this.#listen = listen
    this.#dir = temporaryFolder("immunity-pg")
    // PostgreSQL refuses to run as root.
    this.user = process.getuid?.() === 0 ? postgresUser() : {}
    if (this.user.uid !== undefined && this.user.gid !== undefined)
      chownSync(this.#dir, this.user.uid, this.user.gid)
    this.#primary = primary
    if (primary) return
    const data = join(this.#dir, "data")
    this.#run("initdb", "--pgdata", data, "--username", "immunity", "--auth", "trust", "--encoding", "UTF8")
    if (listen) appendFileSync(join(data, "pg_hba.conf"), "host all all all trust\n")
  }

  /** Its socket. */
  get socket(): string {
    return join(this.#dir, `.s.PGSQL.${this.#listen?.port ?? 5432}`)
  }

  /** The address of a database of this server. */
  url(database: string): string {
    const port = this.#listen?.port ?? 5432
    return `postgres://immunity@localhost:${port}/${database}?host=${encodeURIComponent(this.#dir)}`
  }

  /**
   * Starts the server and waits for a response. The start is repeated, since it fails while processes of a
   * killed server remain.
   */
  async start(): Promise<void> {
    await this.#copy()
    await until("PostgreSQL to start", () => {
      if (!this.#child || this.#child.exitCode !== null) this.#child = this.#spawn()
      return this.#responds()
    })
  }

  async #copy(): Promise<void> {
    const from = this.#primary
    if (!from) return
    this.#primary = undefined
    const address = `host=${from.#dir} port=${from.#listen?.port ?? 5432} user=immunity application_name=standby`
    const how = ["--write-recovery-conf", "--checkpoint=fast", "--no-sync"]
    await this.#tool("pg_basebackup", "--pgdata", join(this.#dir, "data"), "--dbname", address, ...how)
  }

  /** Promotes the standby; resolves when it accepts writes. */
  async promote(): Promise<void> {
    await this.#tool("pg_ctl", "promote", "--pgdata", join(this.#dir, "data"), "--wait", "--silent")
  }

  /** Changes a setting permanently. */
  async set(setting: string, value: string): Promise<void> {
    await this.query(`alter system set ${setting} = '${value}'`)
    await this.query("select pg_reload_conf()")
  }

  /** Runs a query with `psql` on the server and returns the output. */
  query(text: string): Promise<string> {
    const port = String(this.#listen?.port ?? 5432)
    return this.#tool("psql", "-h", this.#dir, "-p", port, "-U", "immunity", "-Atc", text, "postgres")
  }

  #spawn(): ChildProcess {
    const { host = "", port = 5432 } = this.#listen ?? {}
    const where = ["-c", `listen_addresses=${host}`, "-p", String(port)]
    const args = ["-D", join(this.#dir, "data"), "-k", this.#dir, ...where]
    return spawn(join(this.#bin, "postgres"), args, { ...this.user, stdio: "ignore", cwd: this.#dir })
  }

  #responds(): boolean {
    try {
      this.#run("pg_isready", "-q", "-h", this.#dir, "-p", String(this.#listen?.port ?? 5432))
      return true
    } catch {
      return false
    }
  }

  /** Creates a database and returns its address. */
  create(database: string): string {
    const port = String(this.#listen?.port ?? 5432)
    this.#run("createdb", "-h", this.#dir, "-p", port, "-U", "immunity", database)
    return this.url(database)
  }

  /** Kills all its processes, as in a power failure; resolves when the main one has ended. */
  async kill(): Promise<void> {
    const child = this.#child
    this.#child = undefined
    if (!child || child.exitCode !== null) return
    const gone = new Promise((resolve) => child.once("exit", resolve))
    // Stop the main process first, so that it starts no other one: a survivor could still store something.
    child.kill("SIGSTOP")
    const others = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8")
    child.kill("SIGKILL")
    for (const pid of others.split(" ").filter(Boolean)) endNow(Number(pid))
    await gone
  }

  async close(): Promise<void> {
    const child = this.#child
    if (child && child.exitCode === null) {
      const gone = new Promise((resolve) => child.once("exit", resolve))
      child.kill("SIGINT")
      await gone
    }
    removeFolder(this.#dir)
  }

  async #tool(tool: string, ...args: readonly string[]): Promise<string> {
    const options = { ...this.user, cwd: this.#dir }
    return (await promisify(execFile)(join(this.#bin, tool), args, options)).stdout.trim()
  }

  #run(tool: string, ...args: readonly string[]): void {
    execFileSync(join(this.#bin, tool), args, { ...this.user, stdio: "ignore", cwd: this.#dir })
  }
}

function endNow(pid: number): void {
  try {
    process.kill(pid, "SIGKILL")
  } catch {
    // The process has already ended.
  }
}

function postgresUser(): { readonly uid: number; readonly gid: number } {
  const id = (flag: string) => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }))
  return { uid: id("-u"), gid: id("-g") }
}
