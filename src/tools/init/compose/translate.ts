// Translates a Compose file into a plan. Every service, volume and key is either used or listed in `leftOut`.

import { isFrontend } from "../dockerfiles.ts"
import { withComposeProxy, withDevelopmentProxy } from "../forwarded-paths.ts"
import { imagePlan, withImageFolders } from "../image-project.ts"
import type { Plan } from "../plan.ts"
import { below, type Project } from "../project.ts"
import type { Ask } from "../questions.ts"
import { catalogOf } from "../variables/catalog.ts"
import { scopeOf, withConfiguration } from "../variables/configuration.ts"
import type { Application } from "./candidates.ts"
import { type Release, withCommands } from "./commands.ts"
import { withServers } from "./dependencies.ts"
import { leftOutAtTop, leftOutKeys, withLeftOut } from "./left-out.ts"
import { hostsOf } from "./links.ts"
import { type Compose, textsOf } from "./model.ts"
import { withMounts, withProxiedFiles } from "./mounts.ts"
import { withSettings } from "./settings.ts"

/** Undefined if no service has the repository's code. */
export async function translate(
  project: Project,
  compose: Compose,
  applications: readonly Application[],
  ask: Ask,
): Promise<Plan | undefined> {
  const release = await chooseRelease(applications, ask)
  if (!release) return undefined
  const { web, dockerfile, siblings } = release
  const by = compose.files.join(" and ")
  const image = imagePlan(project, dockerfile, web.command)
  const base = { ...image, by, sources: { ...image.sources, start: `${web.name} in ${by}` }, services: [] }
  const catalog = catalogOf(scopeOf(project, base), { examples: textsOf(web.environment) })
  const others = compose.services.filter((service) => service !== web && !siblings.includes(service))
  const { plan: commanded, running } = withCommands(base, release)
  const {
    plan: served,
    values,
    absent,
  } = withServers(commanded, { project, catalog, running, others, applications })
  const configured = withSettings(served, {
    web,
    dockerfile,
    values,
    catalog,
    absent: absent.flatMap(hostsOf),
  })
  const used = [...running, ...others.filter((service) => !absent.includes(service))]
  const mounted = withProxiedFiles(withMounts(configured, project, dockerfile, running), web, absent, project)
  const plan = withLeftOut(mounted, [
    ...used.flatMap((service) => leftOutKeys(service, service === web)),
    ...leftOutAtTop(compose),
  ])
  const preset = Object.keys({ ...dockerfile.env, ...web.environment })
  const separate = applications.flatMap(({ service }) => (others.includes(service) ? service : []))
  const proxied = withComposeProxy(plan, project, compose, web, separate)
  const routed = isFrontend(dockerfile)
    ? withDevelopmentProxy(proxied, below(project, dockerfile.context))
    : proxied
  return withConfiguration(project, { ...withImageFolders(project, dockerfile, routed), preset })
}

async function chooseRelease(applications: readonly Application[], ask: Ask): Promise<Release | undefined> {
  const [best, ...others] = applications
  if (!best) return undefined
  const name = await ask({
    flag: "service",
    text: "Which service receives the web traffic?",
    options: [best.service.name, ...others.map(({ service }) => service.name)],
    isSettled: others.every(({ service }) => service.ports.length === 0),
  })
  const { service: web, dockerfiles } = applications.find(({ service }) => service.name === name) ?? best
  const path = await ask({
    flag: "dockerfile",
    text: `Which Dockerfile builds ${name}?`,
    options: [dockerfiles[0].path, ...dockerfiles.slice(1).map((one) => one.path)],
    isSettled: web.build !== undefined,
  })
  const dockerfile = dockerfiles.find((one) => one.path === path) ?? dockerfiles[0]
  const isSame = ({ service, dockerfiles: [other] }: Application): boolean =>
    service.build || web.build
      ? other.path === dockerfile.path && other.target === dockerfile.target
      : service.image === web.image
  return {
    web,
    dockerfile,
    siblings: applications.filter((one) => one.service !== web && isSame(one)).map(({ service }) => service),
  }
}
