// Django has no variables for its settings, so the build writes a module that imports the project's and changes them.

import { codeOf, findManagePy, settingsFile } from "./django-project.ts"
import { type Guess, union } from "./guess.ts"
import { below, type Project } from "./project.ts"
import { pipInstall, pythonPackages } from "./python-packages.ts"
import { inSubshell } from "./subfolders.ts"

const generated = "immunity_settings"
const generatedFile = `${pythonPackages}/${generated}.py`

const ownPart = (project: Project, { folder }: Guess): Project =>
  folder === undefined ? project : below(project, folder)

/** Undefined if it is no Django project, or already has these lines. `steps` run after they are written. */
function withSettings(
  found: Guess,
  project: Project,
  lines: readonly string[],
  steps: readonly string[] = [],
): Guess | undefined {
  const declared = /SETTINGS_MODULE["'],\s*["']([\w.]+)/.exec(
    project.read(findManagePy(project) ?? "") ?? "",
  )?.[1]
  const settings = found.env.DJANGO_SETTINGS_MODULE ?? declared
  const append = `echo '${lines.join("; ")}' >> ${generatedFile}`
  if (
    settings === undefined ||
    !found.env.PYTHONPATH ||
    found.afterBuild?.some((step) => step.includes(append))
  )
    return undefined
  const create =
    settings === generated ? [] : [`echo 'import os; from ${settings} import *' > ${generatedFile}`]
  const step = [...create, append, ...steps].join(" && ")
  return {
    ...found,
    env: { ...found.env, DJANGO_SETTINGS_MODULE: generated },
    afterBuild: [...(found.afterBuild ?? []), ...inSubshell(found.folder, step)],
  }
}

/** Serves static files with WhiteNoise, in a project that leaves them to a web server. */
export function withWhiteNoise(found: Guess, project: Project): Guess | undefined {
  const own = ownPart(project, found)
  const collect = `DJANGO_SETTINGS_MODULE=${generated} PYTHONPATH=${found.env.PYTHONPATH} python3 ${findManagePy(own)} collectstatic --noinput`
  const lines = [
    'MIDDLEWARE = ["whitenoise.middleware.WhiteNoiseMiddleware", *MIDDLEWARE]',
    'STATIC_ROOT = os.path.abspath("collected-static")',
  ]
  return withSettings(found, own, lines, [`${pipInstall} whitenoise`, collect])
}

/**
 * Turns off a literal `DEBUG = True`, and replaces the secret key and the host names that come with it. Undefined if
 * uploads are served only in debug mode, since they would disappear.
 */
export function withoutDjangoDebug(found: Guess, project: Project): Guess | undefined {
  const own = ownPart(project, found)
  if (/\bstatic\(\s*settings\.MEDIA_URL/.test(codeOf(own, /(^|\/)urls\.py$/))) return undefined
  const settings = codeOf(own, settingsFile)
  const replaced = [
    [/^SECRET_KEY\s*=\s*["']/m, "SECRET_KEY", 'SECRET_KEY = os.environ.get("SECRET_KEY")'],
    [
      /^ALLOWED_HOSTS\s*=\s*\[\s*\]/m,
      "ALLOWED_HOSTS",
      'ALLOWED_HOSTS = os.environ.get("ALLOWED_HOSTS", "").split(",")',
    ],
  ] as const
  const literals = replaced.filter(([pattern]) => pattern.test(settings))
  const changed = withSettings(found, own, ["DEBUG = False", ...literals.map(([, , line]) => line)])
  return (
    changed && {
      ...changed,
      variables: union(
        found.variables,
        literals.map(([, name]) => name),
      ),
      notes: [
        ...found.notes,
        "its settings turn DEBUG on, so build.command writes a settings module that turns it off",
      ],
    }
  )
}
