// An empty Debian that boots its own systemd, in a container with its own network.
import { execFile, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { promisify } from "node:util"
import { until } from "../../src/testing/wait.ts"
import { onInterruption } from "../../src/tools/demo/on-interruption.ts"
import { cgroups, createVersion1Cgroups, removeCgroup } from "../support/cgroups.ts"
import { fetchedPrograms } from "../support/fetched.ts"
import type { Network } from "./network.ts"

const run = promisify(execFile)
const debian = dirname(fetchedPrograms("debian", "IMMUNITY_DEBIAN"))
const authorities = "/etc/ssl/certs/ca-certificates.crt"

export const canBoot =
  process.getuid?.() === 0 &&
  cgroups !== undefined &&
  [debian, "/usr/bin/systemd-nspawn", "/usr/bin/slirp4netns"].every(existsSync)

/** Each machine gets the network's one server address, so end a machine before booting its replacement. */
export async function bootMachine(root: string, network: Network) {
  await using cleanup = new AsyncDisposableStack()
  await run("cp", ["-a", `${debian}/.`, root])
  const trusted = readFileSync(authorities, "utf8") + network.authority
  for (const [path, text] of Object.entries({
    "etc/hostname": "server\n",
    "etc/hosts": `127.0.0.1 localhost server\n${network.gateway} ${network.names.join(" ")}\n`,
    "etc/resolv.conf": "nameserver 10.0.2.3\n",
    "root/.ssh/authorized_keys": network.sshKey,
    [authorities]: trusted,
    "usr/local/share/ca-certificates/tests.crt": trusted,
    "etc/environment": `NODE_EXTRA_CA_CERTS=${authorities}\n`,
    "etc/systemd/system.conf.d/tests.conf": `[Manager]\nDefaultEnvironment=NODE_EXTRA_CA_CERTS=${authorities}\n`,
  })) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }

  const name = `${network.bridge}-${basename(root)}`
  const ip = (command: string) => run("ip", command.split(" "))
  await ip(`netns add ${name}`)
  cleanup.defer(async () => void (await ip(`netns delete ${name}`)))
  cleanup.defer(onInterruption(() => spawnSync("ip", ["netns", "delete", name])))
  await ip(`link add ${network.bridge}v up master ${network.bridge} type veth peer eth0 netns ${name}`)
  cleanup.defer(async () => void (await ip(`link delete ${network.bridge}v`)))
  await ip(`-n ${name} address add ${network.server}/24 dev eth0`)
  await ip(`-n ${name} link set eth0 up`)
  // The way to the package registries, which needs no firewall rule on this machine.
  const uplink = spawn(
    "slirp4netns",
    [
      "--configure",
      "--mtu=65520",
      "--disable-host-loopback",
      "--netns-type=path",
      `/run/netns/${name}`,
      "tap0",
    ],
    { stdio: "ignore" },
  )
  cleanup.defer(() => void uplink.kill())

  let powerOff = await powerOn(root, name, network)
  cleanup.defer(() => powerOff())
  const kept = cleanup.move()
  return {
    root,
    async reboot() {
      await powerOff()
      powerOff = await powerOn(root, name, network)
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  }
}

/** Returns a function that kills all its processes, as a power cut would. */
async function powerOn(root: string, name: string, network: Network): Promise<() => Promise<void>> {
  const cgroup = join(cgroups ?? "", name)
  mkdirSync(cgroup)
  const all = [cgroup, ...createVersion1Cgroups(name)]
  const nspawn = [
    ...["systemd-nspawn", "--register=no", "--keep-unit", "--console=pipe", "--resolv-conf=off"],
    ...[`--directory=${root}`, `--machine=${name}`, `--network-namespace-path=/run/netns/${name}`],
    // For the containers of its Docker.
    ...["--capability=CAP_NET_ADMIN,CAP_BPF", "--system-call-filter=@keyring bpf"],
    ...[
      "sh",
      "-c",
      'for own in /sys/fs/cgroup/*/; do mount -o remount,bind,rw "$own"; done; exec /sbin/init',
    ],
  ]
  const outside = `${all.map((one) => `echo $$ >${one}/cgroup.procs && `).join("")}exec "$@"`
  const log = openSync(`${root}.log`, "a")
  const env = {
    PATH: process.env.PATH,
    SYSTEMD_NSPAWN_API_VFS_WRITABLE: "network",
    SYSTEMD_NSPAWN_TMPFS_TMP: "0",
  }
  const exited = once(
    spawn("sh", ["-c", outside, "sh", ...nspawn], { env, stdio: ["ignore", log, log] }),
    "exit",
  )
  const killAll = (): void => writeFileSync(join(cgroup, "cgroup.kill"), "1")
  // The machine's own systemd would outlive systemd-nspawn.
  const isOff = onInterruption(killAll)
  const powerOff = async () => {
    killAll()
    isOff()
    await exited
    await until("the machine to end", () =>
      readFileSync(join(cgroup, "cgroup.events"), "utf8").includes("populated 0"),
    )
    for (const one of all) removeCgroup(one)
  }
  await until("the machine to boot", () => network.onServer("hostname")).catch(async (cause: unknown) => {
    await powerOff()
    throw new Error(readFileSync(`${root}.log`, "utf8"), { cause })
  })
  return powerOff
}
