import type { AppName } from "../model/ids.ts"
import type { Application } from "./application.ts"

type Named = Pick<Application, "app" | "names">

/** The name that users see. */
export const nameOf = ({ app, names }: Named): AppName => names?.at(-1) ?? app

/** Every name that refers to the application. */
export const namesOf = ({ app, names }: Named): readonly AppName[] => names ?? [app]

/** The name from which stored IDs derive, also for the result of `underPresentName`. */
export const identifierOf = ({ app, names }: Named): AppName => names?.[0] ?? app

/** A state from which sentences are written. It must not be used for a decision, because IDs derive from `app`. */
export const underPresentName = (app: Application): Application =>
  app.names ? { ...app, app: nameOf(app) } : app
