import { execFileSync } from "node:child_process"
import { globSync, realpathSync } from "node:fs"
import { dirname } from "node:path"
import { standInServers } from "../compose/stand-ins.ts"
import { realEngine } from "../support/engine.ts"
import { login } from "../support/registry.ts"
import { standInPostgres } from "../support/stand-in-databases.ts"

const postgres = globSync("/usr/lib/postgresql/*/bin/initdb").map(dirname)[0] ?? ""
export const postgresVersion = postgres.split("/")[4]

/** Stand-ins for the official images of Node, nginx and PostgreSQL, assembled from this machine's programs. */
export async function publishImages(registry: string): Promise<void> {
  const npm = realpathSync(execFileSync("sh", ["-c", "command -v npm"], { encoding: "utf8" }).trim())
  const authorities = "/etc/ssl/certs/ca-certificates.crt"
  const tools =
    "sh bash env nice flock rm ln grep head tail sed sleep cat id mkdir chown chmod cp mv tar mktemp touch"
  const engine = await realEngine(undefined, [
    ...tools.split(" ").map((name) => `/usr/bin/${name}`),
    ...[postgres, "/usr/share/postgresql", "/usr/lib/locale/C.utf8", authorities, dirname(dirname(npm))],
    ...globSync(`${dirname(postgres)}/lib/{plpgsql,dict_snowball}.so`),
  ])
  if (!engine) throw new Error("no container engine can run here")
  await using _ = { [Symbol.asyncDispose]: engine.close }
  const push = (image: string, name: string): string =>
    engine.command("push", "--tls-verify=false", `--creds=${login}`, image, `${registry}/library/${name}`)
  for (const [name, lines] of Object.entries({
    "node:24": `ENV NODE_EXTRA_CA_CERTS=${authorities} HOME=/root\nRUN mkdir -p /root && ln -s ${npm} /usr/bin/npm`,
    [`postgres:${postgresVersion}`]: `ENV PATH=/usr/bin:${postgres}\nRUN echo nobody:x:65534:65534::/:/none >>/etc/passwd`,
  })) {
    const built = await engine.build(
      { Dockerfile: `FROM ${engine.base.slice(7)}\n${lines}\n` },
      undefined,
      "Dockerfile",
    )
    if (built.kind !== "built") throw new Error(built.because)
    push(built.digest, name)
  }
  // These run their entrypoints, as a Compose file expects.
  await standInServers(engine.socket)
  push("nginx:1", "nginx:1")
  const database = `postgres:${postgresVersion}-bookworm`
  push(await standInPostgres(engine.socket, database), database)
}
