/** The package declares only its factory, whose result does not list its rules. */
declare module "robots-parser/Robots.js" {
  export default class Robots {
    constructor(url: string, text: string)
    addRule(userAgents: readonly string[], pattern: string | null, allow: boolean): void
    setCrawlDelay(): void
    isDisallowed(url: string): boolean
  }
}
