import type { Plan } from "./plan.ts"
import type { Project } from "./project.ts"
import { pythonInstall } from "./python-packages.ts"
import { attributed } from "./sources.ts"

const privateAddresses = "127.0.0.1,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7"

/**
 * gunicorn and uvicorn accept X-Forwarded-Proto only from 127.0.0.1, which is not the router's address in a container
 * or on another server. The application then takes HTTPS for HTTP, and Django rejects every form with status 403.
 * `commands`: what may name these servers besides the project's dependencies.
 */
export function withTrustInRouter(project: Project, plan: Plan, commands: string): Plan {
  if (plan.preset?.some((name) => name.endsWith("FORWARDED_ALLOW_IPS"))) return plan
  const trusted = trustedAddresses(project, commands)
  const readsForwardedFor = "UVICORN_FORWARDED_ALLOW_IPS" in trusted
  return attributed(
    plan,
    { ...plan, env: { ...plan.env, ...trusted }, ...(readsForwardedFor && { readsForwardedFor }) },
    "its web server",
  )
}

export function trustedAddresses(project: Project, commands: string): Plan["env"] {
  const declarations = `${commands}\n${pythonInstall(project)?.text ?? ""}`
  return {
    // Older versions of gunicorn reject ranges.
    ...(/\bgunicorn\b/i.test(declarations) && { FORWARDED_ALLOW_IPS: "*" }),
    // With *, uvicorn takes the first address of X-Forwarded-For, which the client wrote.
    ...(/\buvicorn\b|\bfastapi\[(standard|all)/i.test(declarations) && {
      UVICORN_FORWARDED_ALLOW_IPS: privateAddresses,
    }),
  }
}
