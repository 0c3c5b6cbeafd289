/** The page that routers serve during maintenance. It is pure ASCII, and the message cannot add markup. */
export function maintenancePage(message: string): string {
  const text = message.replace(/[^A-Za-z0-9 .,:!?()-]/gu, (character) => `&#${character.codePointAt(0)};`)
  return (
    '<!doctype html><html lang="en"><meta name="viewport" content="width=device-width"><title>Maintenance</title>' +
    '<body style="font:1.2rem/1.5 system-ui;max-width:34rem;margin:20vh auto;padding:1rem">' +
    `<h1>Maintenance</h1><p>${text}</p></body></html>`
  )
}
