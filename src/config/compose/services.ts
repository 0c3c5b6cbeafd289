// Turns a container with the role `service` into a service of the region.
import type { ComposeContainer, ComposeMount } from "../../core/model/compose/model.ts"
import { expand } from "../../core/model/compose/templates.ts"
import { lookupFor, resolveContainer } from "../../core/model/compose/values.ts"
import { engineOf, usualPortOf } from "../../core/model/known-images.ts"
import {
  initFolder,
  type ServiceEngine,
  type ServicePolicy,
  serviceEngines,
} from "../../core/model/services.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { imagePattern, serviceNamePattern, volumePattern } from "../../ports/service-schemas.ts"
import { withRegistry } from "../services.ts"

type Facts = {
  /** The ports of the container that the Compose file names. */
  readonly ports: readonly number[]
  /** The last FROM of its Dockerfile. */
  readonly baseImage: string | undefined
  readonly files: readonly string[]
  readonly read: (path: string) => string | undefined
  /** From immunity.yaml, for an image whose name does not tell. */
  readonly engine?: ServiceEngine | "none" | undefined
}

type Problem = { readonly problem: string }

export function composeService(written: ComposeContainer, facts: Facts): ServicePolicy | Problem {
  const mounts = written.mounts.flatMap((mount) => withoutKeptInitScripts(mount, facts))
  const container = { ...written, mounts, dependsOn: [] }
  const name = storageName(container.name)
  const image = imageOf(container, name, facts)
  if (typeof image !== "string") return image
  const known = engineOf(image)
  if (known && facts.engine === "none")
    return {
      problem: `${container.name} runs ${serviceEngines[known].title}, whose files cannot be copied safely while it runs; remove engine: none`,
    }
  const engine = facts.engine === "none" ? undefined : (facts.engine ?? known)
  const port = engine ? enginePort(engine, container, facts) : imagePort(image, facts.ports)
  if (port === undefined)
    return {
      problem: `the port of the service ${container.name} is unknown; add the one on which it listens to the Compose file, as in expose: [8080]`,
    }
  const problem = container.mounts.map((mount) => mountProblem(container.name, mount)).find(Boolean)
  if (problem) return { problem }
  const volumes = container.mounts.flatMap(({ kind, target }) => (kind === "data" ? target : [])).sort()
  const compose = container.build ? "built" : "pulled"
  return {
    name,
    definition: { ...(engine && { engine }), image, port, volumes, env: {}, args: [], compose },
    variables: {},
    container,
  }
}

/** Names that differ only in case or punctuation get different storage. */
function storageName(name: string): string {
  if (new RegExp(serviceNamePattern).test(name)) return name
  const plain = name
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "-")
    .replace(/^(?![a-z])/, "s")
    .slice(0, 24)
    .replace(/-$/, "")
  const hash = [...name].reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % 36 ** 4, 0)
  return `${plain}-${hash.toString(36).padStart(4, "0")}`
}

/** Init scripts come from each commit, even while their folder has only a placeholder or is missing. */
function withoutKeptInitScripts(mount: ComposeMount, { files }: Facts): readonly ComposeMount[] {
  if (mount.kind !== "data" || mount.seed === undefined || !isWithin(mount.target, [initFolder]))
    return [mount]
  const { target, isReadOnly, seed } = mount
  const isCommitted = files.some((file) => `${file}/`.startsWith(`${seed}/`))
  return isCommitted ? [{ kind: "commit", target, path: seed, ...(isReadOnly && { isReadOnly }) }] : []
}

/** The image decides how the data is stored, so it depends on the commit alone. */
function imageOf(container: ComposeContainer, name: string, { baseImage }: Facts): string | Problem {
  const isValid = (image: string): boolean => new RegExp(imagePattern).test(image)
  if (container.build) return baseImage && isValid(baseImage) ? withRegistry(baseImage) : `localhost/${name}`
  const unset: string[] = []
  const { lookup } = lookupFor(container, {}, () => "")
  const image = expand(container.image ?? "", {
    ...lookup,
    missing(variable) {
      unset.push(variable)
      return ""
    },
  })
  if (unset.length > 0)
    return {
      problem: `the image of the service ${container.name} depends on ${unset[0]}, but the configuration cannot choose the software of stored data; give it a default, as in \${${unset[0]}:-VALUE}`,
    }
  return isValid(image)
    ? withRegistry(image)
    : {
        problem: `the image of the service ${container.name} is "${image}"; write a name such as postgres:17`,
      }
}

/** `ports` often names a port on which nothing listens, so only the server's own settings count. */
function enginePort(engine: ServiceEngine, container: ComposeContainer, { read }: Facts): number {
  const { family, port } = serviceEngines[engine]
  const { command = [], entrypoint = [], env } = resolveContainer(container, {}, () => "")
  const option = family === "postgresql" ? /(?:\s-p\s*|[\s-]port=)(\d+)/ : /\s--port[\s=](\d+)/
  const variables: Readonly<Record<string, string | undefined>> = {
    postgresql: env.PGPORT,
    mysql: env.MYSQL_TCP_PORT,
  }
  const settings = container.mounts.flatMap((mount) =>
    mount.kind === "commit" && /\.(conf|cnf)$/.test(mount.target) ? (read(mount.path) ?? []) : [],
  )
  const found =
    option.exec(` ${[...entrypoint, ...command].join(" ")}`)?.[1] ??
    /^\s*port\s*[=:\s]\s*(\d+)/m.exec(settings.join("\n"))?.[1] ??
    variables[family]
  return Number(found) >= 1 && Number(found) <= 65_535 ? Number(found) : port
}

const imagePort = (image: string, ports: readonly number[]): number | undefined =>
  usualPortOf(image) ?? ports[0]

function mountProblem(service: string, mount: ComposeMount): string | undefined {
  const { target } = mount
  if (mount.kind === "group")
    return `the service ${service} outlives every release, so it cannot mount the volume ${mount.name} of one at ${target}; remove that mount, or give ${service} the role instance`
  if (mount.kind !== "data") return undefined
  if (mount.isFile)
    return `the service ${service} keeps data in the single file ${target}; mount its folder instead`
  return new RegExp(volumePattern).test(target)
    ? undefined
    : `the service ${service} has a volume at ${target}; use a path of letters, digits, dots, _ and -`
}
