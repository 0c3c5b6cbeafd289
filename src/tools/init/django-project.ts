import { posix } from "node:path"
import { databaseFolder, withLinkedFile } from "./folders.ts"
import type { Plan } from "./plan.ts"
import type { Project } from "./project.ts"

const settingsFile = /(^|\/)(\w+_)?settings([/_]\w+)?\.py$/

/** Paths with shell syntax are not recognized, so the result can be part of a command. */
export const findManagePy = (project: Project): string | undefined =>
  project.files.find((path) => path === "manage.py") ??
  // A Flask package may have a module of that name.
  project.files.find(
    (path) => /^\w[\w-]*\/manage\.py$/.test(path) && !/^(from|import) flask/m.test(project.read(path) ?? ""),
  )

/** Adds migrations, static files and persistent folders, as far as the settings state them literally. */
export function withDjango(project: Project, plan: Plan): Plan {
  const manage = findManagePy(project)
  const settings = codeOf(project, settingsFile)
  if (manage === undefined || plan.env.PYTHONPATH === undefined || !settings.includes("INSTALLED_APPS"))
    return plan
  const base = posix.dirname(manage)
  // The trial finds a SQLite file that is only the alternative to a server.
  const database = /postgres|mysql|dj_database_url|env\.db|heroku/i.test(settings)
    ? undefined
    : /BASE_DIR\s*[/,]\s*["'](\w[\w./-]*\.(?:sqlite3?|db))["']/.exec(settings)?.[1]
  const media = /^MEDIA_ROOT\s*=.*BASE_DIR\s*[/,]\s*["'](\w[\w/-]*?)\/?["']\)?\s*$/m.exec(settings)?.[1]
  const collects = /^\s*STATIC_ROOT\s*=|django_(on_)?heroku\.settings/m.test(settings)
  const production = project.files.find((path) =>
    /^(\w+\/)+(settings\/prod(uction)?|settings_prod(uction)?|prod(uction)?_settings)\.py$/.test(path),
  )
  const module = production && {
    DJANGO_SETTINGS_MODULE: posix.relative(base, production).slice(0, -3).replaceAll("/", "."),
  }
  const steps = [
    collects ? `PYTHONPATH=${plan.env.PYTHONPATH} python3 ${manage} collectstatic --noinput` : [],
    /^COMPRESS_OFFLINE\s*=\s*True/m.test(settings)
      ? `PYTHONPATH=${plan.env.PYTHONPATH} python3 ${manage} compress`
      : [],
  ].flat()
  const withFolders: Plan = {
    ...plan,
    by: manage,
    build: [...(plan.build ?? []), ...steps.map((run) => ({ run }))],
    buildLoadsSettings: collects,
    env: { ...plan.env, ...module },
    buildEnv: { ...plan.buildEnv, ...(collects && module) },
    release: `python3 ${manage} migrate --noinput`,
    health: healthPath(codeOf(project, /^(\w[\w-]*\/){1,2}urls\.py$/)),
    healthHost: allowedHost(settings),
    data: [
      database === undefined ? [] : databaseFolder,
      media === undefined ? [] : posix.join(base, media),
    ].flat(),
    notes: [...plan.notes, ...notesOn(settings, database, media), ...notesOnDjangoLogging(project)],
    doubts: [
      ...(plan.doubts ?? []),
      ...(/^DEBUG\s*=\s*True/m.test(settings)
        ? ["DEBUG is True; turn it off and set ALLOWED_HOSTS before the site is public"]
        : []),
    ],
  }
  return database === undefined
    ? withFolders
    : withLinkedFile({ ...withFolders, hasSqlite: true }, "data", databaseFolder, posix.join(base, database))
}

/** Outside debug mode, Django prints no exception by default, so the checks of logged errors have nothing to read. */
export function notesOnDjangoLogging(project: Project): readonly string[] {
  const settings = codeOf(project, settingsFile)
  if (!settings.includes("INSTALLED_APPS") || /StreamHandler|basicConfig/.test(settings)) return []
  return [
    'Immunity reads errors from the output, where Django prints none by default; add to the settings: import logging; logging.basicConfig(format="%(levelname)s %(message)s")',
  ]
}

const codeOf = (project: Project, pattern: RegExp): string =>
  project.files
    .filter((path) => pattern.test(path))
    .map((path) => (project.read(path) ?? "").replaceAll(/"""[\s\S]*?"""|^\s*#.*/gm, ""))
    .join("\n")

/** The welcome page at / disappears with the first URL pattern, so the admin's login page is preferred. */
function healthPath(urls: string): string {
  const own = /\bpath\(\s*["']((?:healthz?|health[-_]?check|up|ping)\/?)["']/.exec(urls)?.[1]
  const admin = /\bpath\(\s*["']([\w/-]*)["'],\s*admin\.site\.urls/.exec(urls)?.[1]
  return `/${own ?? (admin === undefined ? "" : `${admin}login/`)}`
}

/** Django responds with 400 to a health check whose Host header is not allowed. */
function allowedHost(settings: string): string | undefined {
  const list = /^ALLOWED_HOSTS\s*=\s*\[([^\]([]*)\]/m.exec(settings)?.[1] ?? ""
  return /\*|127\.0\.0\.1/.test(list) ? undefined : /["']\.?([\w.-]+)["']/.exec(list)?.[1]
}

const notesOn = (
  settings: string,
  database: string | undefined,
  media: string | undefined,
): readonly string[] =>
  [
    database !== undefined &&
      `${database} is linked into the data folder ${databaseFolder}; each region starts with an empty database`,
    media === undefined &&
      settings.includes("MEDIA_ROOT") &&
      "add the folder of MEDIA_ROOT to run.data to keep uploads",
  ].filter((note) => note !== false)
