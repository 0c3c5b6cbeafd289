// Finds the parts of a repository that a file does not run: its own code, and the rules that control access.
import { posix } from "node:path"
import { nameOfImage } from "../../core/model/known-images.ts"
import type { Policy } from "../../core/model/policy.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { oneOff, roleOf } from "./compose/roles.ts"
import { accessRuleOf, namesHost, type Service } from "./compose/services.ts"
import { containersOf } from "./compose/slots.ts"
import { dependenciesOf, readPackage } from "./package-json.ts"
import { imageOf, type Plan } from "./plan.ts"
import type { Project } from "./project.ts"
import { isTest } from "./source.ts"

/** The folders of front ends for a browser. */
export const frontEndsOf = (project: Project): readonly string[] =>
  project.files
    .filter(
      (file) =>
        /^([\w.-]+\/){0,3}package\.json$/.test(file) &&
        !isTest(file) &&
        !/extension|desktop|mobile|e2e|legacy|old/i.test(file),
    )
    .filter((file) => {
      const names = Object.keys(dependenciesOf(readPackage(project, file)))
      return (
        names.some((name) => /^(react-dom|vue|next|nuxt|svelte|astro|@angular\/core|solid-js)$/.test(name)) &&
        !names.some((name) =>
          /^(react-native|expo|electron|@docusaurus\/core|vitepress|@tauri-apps\/api)$/.test(name),
        )
      )
    })
    .map((file) => posix.dirname(file))

const isPartOfProduct = ({ hasCode, name, profiles }: Service): boolean =>
  hasCode && !oneOff.test(name) && profiles.length === 0

/** Each as a clause. `servesPages`: the front page is HTML. */
export function leftOutOfProduct(
  project: Project,
  services: readonly Service[],
  policy: Policy,
  servesPages: boolean,
): readonly string[] {
  const containers = containersOf(policy)
  const running = services.filter(({ name }) => containers.some((one) => one.name === name))
  const routed = services.filter(({ name }) =>
    policy.run.compose?.routes.some(({ service }) => service === name),
  )
  const isPassed = (proxy: Service): boolean =>
    running.includes(proxy) &&
    (routed.includes(proxy) || running.some(({ settings }) => namesHost(settings, proxy)))
  const folders = [
    ...containers.flatMap(({ build }) => build?.context ?? []),
    ...running.flatMap(({ mounted }) => mounted),
  ]
  const isRun = (folder: string): boolean =>
    folders.some((one) => one === "." || isWithin(folder, [one]) || isWithin(one, [folder]))
  return [
    ...services
      .filter((one) => isPartOfProduct(one) && !running.includes(one))
      .map(({ name }) => `${name} has the role none`),
    ...services.filter((one) => one.profiles.length === 0 && !isPassed(one)).flatMap(accessRuleIn),
    ...rulesOnServer(project),
    ...(containers.some(({ build }) => build) || running.some(({ hasCode }) => hasCode)
      ? []
      : [
          "no image is built from the repository, so a commit deploys no code; add build to your own service",
        ]),
    ...frontEndsOf(project)
      .filter(
        (folder) =>
          routed.length > 0 &&
          (!servesPages || (folder !== "." && !isRun(folder) && /front|client|web|ui/i.test(folder))),
      )
      .map((folder) => `no container serves the front end in ${folder}`),
  ]
}

/** The repository may have the settings of a proxy that runs on the server itself, in front of the containers. */
const rulesOnServer = (project: Project): readonly string[] =>
  project.files
    .filter((file) => /(\.conf|Caddyfile)(\.\w+)?$/.test(file) && !isTest(file))
    .flatMap((file) => {
      const settings = project.read(file)?.replaceAll(/(^|\s)#.*/g, "") ?? ""
      const rule =
        /(proxy_pass|reverse_proxy|server)\s+(http:\/\/)?(localhost|127\.0\.0\.1):/.test(settings) &&
        accessRuleOf({ settings })
      return rule ? `${file} asks for a password (${rule}), and no container uses it` : []
    })

function accessRuleIn(service: Service): readonly string[] {
  const rule = accessRuleOf(service)
  return rule ? [`${service.name} asks for a password (${rule}), and requests do not pass through it`] : []
}

/** For a file without `compose`. `services`: those of the Compose file that describes production, if there is one. */
export function leftOutOfPlan(plan: Plan, services: readonly Service[]): readonly string[] {
  const image = imageOf(plan)
  const own = services.filter(isPartOfProduct)
  const lasting = own.filter(
    (one) => roleOf(one, services).role === "instance" && !roleOf(one, services).once,
  )
  const main =
    lasting.find(
      ({ dockerfile }) => image && dockerfile?.path === posix.join(image.context, image.dockerfile),
    ) ??
    lasting.find(({ kind }) => !kind) ??
    own[0]
  const isCovered = (one: Service): boolean =>
    one === main ||
    (roleOf(one, services).once
      ? plan.release !== undefined
      : (plan.processes ?? []).some(({ name }) => name === one.name))
  const labelled = services.filter(({ text }) =>
    /^traefik\.http\.middlewares\..*\.(basicauth|digestauth|forwardauth|ip(white|allow)list)\./im.test(text),
  )
  return [
    ...own
      .filter((one) => !isCovered(one))
      .map(({ name }) => `the service ${name} of the Compose file does not run`),
    ...services.filter((one) => one !== main).flatMap(accessRuleIn),
    ...labelled.map(({ name }) => `Traefik controls access to ${name}, and does not run`),
    ...(plan.otherApplications ?? []).map(
      (folder) => `${folder} is another application; run immunity init there to deploy it`,
    ),
  ]
}

/** The rest of what a file without `compose` does not take from the Compose file. */
export function unusedParts(services: readonly Service[]): string {
  const others = services.filter(
    ({ hasCode, kind, image }) => !hasCode && kind !== "tool" && nameOfImage(image) !== "certbot",
  )
  return ["its commands, variables and mounts", ...others.map(({ name }) => name)].join(", ")
}
