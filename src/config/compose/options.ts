import { isIP } from "node:net"
import {
  type ComposeHealth,
  type ContainerOptions,
  grantableCapabilities,
} from "../../core/model/compose/model.ts"
import {
  bytesIn,
  defined,
  durationIn,
  fixedAt,
  fixedIn,
  flagIn,
  integerIn,
  numberIn,
  optional,
  templateIn,
} from "./fields.ts"
import { at, entriesOf, itemsOf, type Tree, wrong } from "./yaml-tree.ts"

/** Throws at an option that would give the container access to the server. */
export function optionsOf(service: Tree): ContainerOptions {
  const limit = (key: string, short: string, read: (tree: Tree) => number): number | undefined => {
    const value = optional(at(service, "deploy", "resources", "limits", key) ?? at(service, short), read)
    return value !== undefined && value > 0 ? value : undefined
  }
  const flag = (key: string): boolean | undefined => optional(at(service, key), flagIn)
  const list = (
    key: string,
    read: (tree: Tree) => string = (tree) => fixedIn(tree),
  ): readonly string[] | undefined =>
    optional(at(service, key), (tree) => [...new Set(itemsOf(tree).map(read))].filter(Boolean))
  return defined({
    memory: limit("memory", "mem_limit", bytesIn),
    cpus: limit("cpus", "cpus", numberIn),
    pidsLimit: limit("pids", "pids_limit", integerIn),
    shmSize: optional(at(service, "shm_size"), bytesIn),
    init: flag("init"),
    readOnly: flag("read_only"),
    tty: flag("tty"),
    stdinOpen: flag("stdin_open"),
    noNewPrivileges: itemsOf(at(service, "security_opt")).map(forbidsNewPrivileges).at(-1),
    stopSignal: fixedAt(service, "stop_signal"),
    stopGrace: optional(at(service, "stop_grace_period"), durationIn),
    capAdd: list("cap_add", grantedCapability),
    capDrop: list("cap_drop", capabilityIn),
    groupAdd: list("group_add"),
    dns: list("dns"),
    dnsSearch: list("dns_search"),
    extraHosts: optional(at(service, "extra_hosts"), extraHostsIn),
    sysctls: optional(at(service, "sysctls"), sysctlsIn),
    ulimits: optional(at(service, "ulimits"), ulimitsIn),
  })
}

function forbidsNewPrivileges(option: Tree): boolean {
  const found = /^no-new-privileges(?:[:=](true|false))?$/.exec(fixedIn(option))
  return found
    ? found[1] !== "false"
    : wrong(option, "remove it, because containers keep the engine's security profiles")
}

const capabilityIn = (tree: Tree): string => fixedIn(tree).toUpperCase().replace(/^CAP_/, "")

const grantedCapability = (tree: Tree): string =>
  grantableCapabilities.includes(capabilityIn(tree))
    ? capabilityIn(tree)
    : wrong(tree, `remove it, because a container may add only ${grantableCapabilities.join(", ")}`)

/** A mapping, or a list of names and values. */
function pairsIn(
  tree: Tree,
  separator: RegExp,
): readonly (readonly [name: string, value: string, at: Tree])[] {
  if (tree.kind === "mapping")
    return entriesOf(tree).flatMap(([name, values]) =>
      itemsOf(values).map((one) => [name, fixedIn(one), one] as const),
    )
  return itemsOf(tree).map((item) => {
    const text = fixedIn(item)
    const index = text.search(separator)
    return index > 0
      ? [text.slice(0, index), text.slice(index + 1), item]
      : wrong(item, "write it as NAME=VALUE")
  })
}

const serverAddress = "host-gateway"

/** The entries of `extra_hosts` that would lead to the server. They are left out. */
export const hostsOfServer = (service: Tree): readonly Tree[] =>
  (optional(at(service, "extra_hosts"), (tree) => pairsIn(tree, /[=:]/)) ?? []).flatMap(
    ([, address, item]) => (address === serverAddress ? item : []),
  )

const extraHostsIn = (tree: Tree): readonly string[] =>
  pairsIn(tree, /[=:]/).flatMap(([name, written, item]) => {
    const address = written.replace(/^\[(.*)\]$/, "$1")
    if (address === serverAddress) return []
    return isIP(address) ? `${name}:${address}` : wrong(item, "write an IP address after the name")
  })

const sysctlsIn = (tree: Tree): Readonly<Record<string, string>> =>
  Object.fromEntries(
    pairsIn(tree, /=/).map(([name, value, item]) =>
      /^(net\.|fs\.mqueue\.|kernel\.(msg|sem$|shm))/.test(name)
        ? [name, value]
        : wrong(
            item,
            `${name} applies to the whole server; remove it, and ask an administrator to set it there`,
          ),
    ),
  )

const ulimitsIn = (tree: Tree): ContainerOptions["ulimits"] =>
  entriesOf(tree).map(([name, limit]) => {
    const read = (key: string): number =>
      integerIn(limit.kind === "mapping" ? (at(limit, key) ?? wrong(limit, `add the key ${key}`)) : limit)
    return { name, soft: read("soft"), hard: read("hard") }
  })

export function healthOf(check: Tree): ComposeHealth {
  if (optional(at(check, "disable"), flagIn)) return { test: [] }
  // The engine takes 0 for "as in the image".
  const positive = (key: string, read: (tree: Tree) => number): number | undefined =>
    optional(at(check, key), read) || undefined
  return defined({
    test: optional(at(check, "test"), testIn),
    every: positive("interval", durationIn),
    timeout: positive("timeout", durationIn),
    retries: positive("retries", numberIn),
  })
}

function testIn(test: Tree): ComposeHealth["test"] {
  if (test.kind !== "list") return templateIn(test)
  const [kind, ...words] = itemsOf(test).map(templateIn)
  if (kind === undefined) return undefined
  if (kind === "NONE") return []
  if (kind === "CMD") return words
  if (kind !== "CMD-SHELL") return wrong(test, 'start it with "CMD", "CMD-SHELL" or "NONE"')
  return words.length === 1 ? words[0] : ["/bin/sh", "-c", ...words]
}
