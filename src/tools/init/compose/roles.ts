import type { Declaration } from "../../../config/compose/schema.ts"
import { nameOfImage, usualPortOf } from "../../../core/model/known-images.ts"
import { namesHost, type Service } from "./services.ts"

/** The router does their work. */
const replacedByRouter =
  /^(traefik|nginx-proxy|acme-companion|certbot|cloudflared|letsencrypt.*|caddy-docker-proxy)$/
const mailCatcher = /mailhog|mailpit|mailcatcher|maildev|smtp4dev/
const background =
  /worker|celery|beat|cron|schedul|queue|consumer|sidekiq|horizon|\brq\b|bot(?![a-z])|poller|jobs?\b/i
const preparing = /migrat|prestart|init|setup|collectstatic|builder|create.?bucket/i
/** They would repeat their work on production's data, or open it to anybody. */
export const oneOff = /(^|[_-])(tests?|e2e|lint|seed(er)?|shell|console|flower|studio|dev)($|[_-])/i

export function roleOf(service: Service, all: readonly Service[]): Declaration {
  const { name, kind, image, hasCode, ports, published, command, isAwaited, profiles } = service
  const others = all.filter((other) => other !== service)
  const isCalled = others.some(({ text, settings }) => namesHost(`${text}\n${settings}`, service))
  if (profiles.length > 0 && !profiles.some((one) => /^prod/.test(one))) return { role: "none" }
  if (replacedByRouter.test(nameOfImage(image)) || /certbot/.test(name)) return { role: "none" }
  if (isAwaited) return { role: "instance", once: true }
  if (kind === "database") return /backup|dump|init|setup/.test(name) ? { role: "none" } : { role: "service" }
  if (kind === "proxy") return { role: "instance" }
  if (
    kind === "tool" &&
    !mailCatcher.test(image) &&
    !others.some(({ settings }) => namesHost(settings, service))
  )
    return { role: "none" }
  if (hasCode && oneOff.test(name)) return { role: "none" }
  if (published.length === 0 && preparing.test(name)) return { role: "instance", once: true }
  if (hasCode) {
    const works = background.test(name) || (background.test(command) && !/gunicorn|uvicorn/.test(command))
    return {
      role: works && published.length === 0 && !isCalled && !service.isLabelled ? "worker" : "instance",
    }
  }
  // A service cannot call other containers in a trial, and the router sends it no requests.
  if (service.dependsOn.length > 0 || service.isLabelled) return { role: "instance" }
  if (ports.length > 0 || usualPortOf(image)) return { role: "service" }
  const port = new RegExp(`\\b${RegExp.escape(name)}:(\\d+)`).exec(
    others.map(({ text }) => text).join("\n"),
  )?.[1]
  return port ? { role: "service", port: Number(port) } : { role: "worker" }
}
