// What a server finds on the internet, as real programs on this machine: a certificate authority, a Git host,
// a bucket, an image registry and a chat. The server's /etc/hosts leads their names here.
import { execFile, spawnSync } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import type { RequestListener } from "node:http"
import { createServer } from "node:https"
import { join } from "node:path"
import { promisify } from "node:util"
import { pebble } from "../../src/router/acme/pebble.fixture.ts"
import { freeNetwork } from "../../src/tools/containers/free-network.ts"
import { onInterruption } from "../../src/tools/demo/on-interruption.ts"
import { s3Server } from "../backups/destinations.ts"
import { realGitea } from "../support/gitea.ts"
import { login, realRegistry } from "../support/registry.ts"
import { publishImages } from "./images.ts"
import { chat, forwardTo } from "./sites.ts"

const run = promisify(execFile)

export type Network = Awaited<ReturnType<typeof openNetwork>>

export async function openNetwork(dir: string, cleanup: AsyncDisposableStack) {
  const { bridge, gateway, mac } = freeNetwork()
  const server = gateway.replace(/1$/, "2")
  await run("ip", ["link", "add", "name", bridge, "address", mac, "up", "type", "bridge"])
  cleanup.defer(async () => void (await run("ip", ["link", "delete", bridge])))
  cleanup.defer(onInterruption(() => spawnSync("ip", ["link", "delete", bridge])))
  await run("ip", ["address", "add", `${gateway}/24`, "dev", bridge])

  const gitea = cleanup.adopt(await realGitea(join(dir, "gitea")), (one) => one?.stop())
  const registry = cleanup.adopt(await realRegistry(join(dir, "registry")), (one) => one?.stop())
  if (!gitea || !registry) throw new Error("Gitea or docker-registry is missing")
  await gitea.call("POST", "orgs", { username: "team" })
  await publishImages(registry.host)
  const bucket = cleanup.use(await s3Server(dir))
  const { directory } = await pebble({
    ...{ http: `${server}:80`, https: `${server}:443`, seconds: 90 * 86_400 },
    cleanUp: (step) => cleanup.defer(step),
  })
  const messages: string[] = []
  const sites: Record<string, RequestListener> = {
    "acme-v02.api.letsencrypt.org": forwardTo(directory),
    "registry-1.docker.io": forwardTo(`http://${registry.host}`, { authorization: `Basic ${btoa(login)}` }),
    "git.example.com": forwardTo(gitea.url),
    "s3.example.com": forwardTo(bucket.args[0]?.slice("s3:".length) ?? ""),
    "chat.example.com": chat(messages),
  }
  const names = Object.keys(sites)
  const { key, cert } = await certificateFor(names, dir)
  const front = createServer({ key, cert }, (request, response) =>
    sites[request.headers.host ?? ""]?.(request, response),
  )
  await once(front.listen(443, gateway), "listening")
  cleanup.defer(() => front.close().closeAllConnections())
  return {
    bridge,
    gateway,
    server,
    names,
    authority: cert,
    gitea,
    bucket,
    messages,
    ...(await sshTo(server, dir)),
  }
}

async function certificateFor(names: readonly string[], dir: string) {
  const [key, cert] = [join(dir, "front.key"), join(dir, "front.pem")]
  await run("openssl", [
    ..."req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=tests".split(" "),
    ...[
      "-addext",
      `subjectAltName=${names.map((name) => `DNS:${name}`).join()}`,
      "-keyout",
      key,
      "-out",
      cert,
    ],
  ])
  return { key: readFileSync(key, "utf8"), cert: readFileSync(cert, "utf8") }
}

/** `ssh` is a program with which every host name leads to the server. */
async function sshTo(server: string, dir: string) {
  const [key, ssh] = [join(dir, "ssh-key"), join(dir, "bin/ssh")]
  await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key])
  const options = `HostName=${server} StrictHostKeyChecking=no UserKnownHostsFile=/dev/null LogLevel=ERROR BatchMode=yes`
  mkdirSync(join(dir, "bin"))
  writeFileSync(
    ssh,
    `#!/bin/sh\nexec /usr/bin/ssh -F none -i ${key} -o ${options.replaceAll(" ", " -o ")} "$@"\n`,
    { mode: 0o755 },
  )
  const onServer = async (command: string) => (await run(ssh, ["root@server", command])).stdout
  return { ssh, sshKey: readFileSync(`${key}.pub`, "utf8"), onServer }
}
