// Stand-ins for the official images of Node and nginx, assembled from this machine's programs.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { buildImage } from "../../src/providers/containers/build.ts"
import { callEngine } from "../../src/providers/containers/wire.ts"
import { buildBaseImage } from "../../src/tools/containers/base-image.ts"
import { type RealEngine, realDocker } from "../support/engine.ts"

const nginx = "/usr/sbin/nginx"
const tools = "sh env cat cp mkdir sleep touch rm ls id".split(" ").map((name) => `/usr/bin/${name}`)
const entrypoint = (first: string) =>
  `#!/bin/sh\nset -e\ncase $1 in -*) set -- ${first} "$@" ;; esac\nexec "$@"\n`
const nginxSettings = `user nginx; error_log /dev/stderr notice; pid /run/nginx.pid; events {}
http { types { text/html html; text/javascript js; } access_log /dev/stdout; include /etc/nginx/conf.d/*.conf; }\n`

const images = {
  "node:24": `RUN echo node:x:1000:1000::/home/node:/bin/sh >>/etc/passwd && echo node:x:1000: >>/etc/group
COPY node /usr/local/bin/docker-entrypoint.sh\nWORKDIR /\nENTRYPOINT ["docker-entrypoint.sh"]\nCMD ["node"]`,
  "nginx:1": `RUN echo nginx:x:101:101::/:/none >>/etc/passwd && echo nginx:x:101: >>/etc/group \\
  && mkdir -p /etc/nginx/conf.d /var/lib/nginx /var/log/nginx /usr/share/nginx/html
COPY nginx /docker-entrypoint.sh\nCOPY nginx.conf /etc/nginx/\nCOPY default.conf /etc/nginx/conf.d/\nWORKDIR /
ENTRYPOINT ["/docker-entrypoint.sh"]\nEXPOSE 80\nSTOPSIGNAL SIGQUIT\nCMD ["nginx", "-g", "daemon off;"]`,
}

/** Tags them as node:24 and nginx:1. */
export async function standInServers(socket: string): Promise<void> {
  const base = await buildBaseImage(socket, [...tools, nginx])
  const [context, signal] = [mkdtempSync(join(tmpdir(), "immunity-stand-in-")), AbortSignal.timeout(600_000)]
  using _ = { [Symbol.dispose]: () => rmSync(context, { recursive: true }) }
  for (const name of ["node", "nginx"]) writeFileSync(join(context, name), entrypoint(name), { mode: 0o755 })
  writeFileSync(join(context, "nginx.conf"), nginxSettings)
  writeFileSync(join(context, "default.conf"), "server { listen 80; root /usr/share/nginx/html; }\n")
  for (const [name, lines] of Object.entries(images)) {
    writeFileSync(
      join(context, "Dockerfile"),
      `FROM ${base}\nENV PATH=/usr/local/bin:/usr/sbin:/usr/bin\n${lines}\n`,
    )
    const id = await buildImage(
      socket,
      { context, commit: undefined, network: "none" },
      () => undefined,
      signal,
    )
    const [repo = "", tag = ""] = name.split(":")
    await callEngine(socket, { method: "POST", path: `/images/${id}/tag`, query: { repo, tag }, signal })
  }
}

/** Undefined, with a message, on a machine without Docker or nginx. */
export async function dockerWithStandIns(): Promise<RealEngine | undefined> {
  if (!existsSync(nginx)) return void process.stderr.write("SKIPPED, nginx is not installed\n")
  const engine = await realDocker()
  if (engine) await standInServers(engine.socket)
  return engine
}
