import type { RouteOptions } from "../model/route-options.ts"
import type { Maintenance } from "../state/application.ts"

/** A router that does not know custom pages serves the one with the message. */
export const maintenanceOptions = ({ message, page, keyHash }: Maintenance): RouteOptions => ({
  maintenance: maintenancePage(message),
  ...(page && { customMaintenancePage: page }),
  ...(keyHash && { maintenanceKeyHash: keyHash }),
})

/** The page that routers serve during maintenance. It is pure ASCII, and the message cannot add markup. */
export function maintenancePage(message: string): string {
  const text = message.replace(/[^A-Za-z0-9 .,:!?()-]/gu, (character) => `&#${character.codePointAt(0)};`)
  return (
    '<!doctype html><html lang="en"><meta name="viewport" content="width=device-width"><title>Maintenance</title>' +
    '<body style="font:1.2rem/1.5 system-ui;max-width:34rem;margin:20vh auto;padding:1rem">' +
    `<h1>Maintenance</h1><p>${text}</p></body></html>`
  )
}
