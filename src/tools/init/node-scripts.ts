export type Scripts = Readonly<Record<string, string>>

/** A script of package.json, divided by when its commands must run. */
export type Steps = {
  readonly build: readonly string[]
  readonly release: readonly string[]
  readonly start: string
}

/** Shell syntax other than `&&`. */
export const compound = /[;|<>`]|\$\(|(?<!&)&(?!&)/
const scriptCall = /^(?:npm(?: run| run-script)?|yarn(?: run)?|pnpm(?: run)?)(?: -s| --silent)? ([\w:.-]+)$/
const maxDepth = 5

const installs = /^(npm (i|install|ci)|yarn|yarn install|pnpm (i|install))( -\S+)*$/
const builds =
  /\b(build|compile|generate|clean)\b|^(\w+=\S* )*(npx )?(tsc|webpack|rollup|esbuild|babel|swc|tsup|gulp|grunt|sass|tailwindcss|postcss|rimraf|rm -rf|copyfiles|cp|eslint)( |$)/
const migrates = /migrat|\b(db|kit)[ :]push\b/
/** Commands that write new migrations, undo them, or empty the database. */
const harmsData =
  /\b(dev|reset|drop|fresh|refresh|force-reset|undo|rollback|revert|down|create|make|new|generate|seed|status|list|test|accept-data-loss)\b|push.*--force/

/** Whether a command starts other packages of the repository. */
export const delegates = (command: string): boolean =>
  /\bcd \S|--prefix|--cwd|--workspace|\s-w\s|--filter|\s-F\s|\bworkspaces? |concurrently|\b(turbo|lerna|nx|run-p) |npm-run-all/.test(
    command,
  )

/** The commands of a script in their order, with those of the scripts that it calls. `from` names each one's script. */
function commandsOf(name: string, scripts: Scripts, depth = 0): readonly { from: string; text: string }[] {
  const script = scripts[name]
  if (script === undefined) return []
  const before = depth < maxDepth ? commandsOf(`pre${name}`, scripts, depth + 1) : []
  // These commands depend on each other's folder or variables.
  const isWhole = compound.test(script) || /\b(cd|export|source) |["'][^"']*&&/.test(script)
  const own = (isWhole ? [script] : script.split("&&")).flatMap((part) => {
    const text = part.trim()
    const called = scriptCall.exec(text)?.[1]
    return called !== undefined && called in scripts && depth < maxDepth
      ? commandsOf(called, scripts, depth + 1)
      : [{ from: name, text: isWhole ? `npm run --ignore-scripts ${name}` : text }]
  })
  return [...before, ...own]
}

/** The whole text that a script runs. */
export const textOf = (name: string, scripts: Scripts): string =>
  [...new Set(commandsOf(name, scripts).map(({ from }) => scripts[from]))].join(" && ")

/** Moves installation, builds and migrations out of a start script, since every instance would repeat them. */
export function stepsOf(name: string, scripts: Scripts): Steps {
  const commands = commandsOf(name, scripts)
  const ofBuild = new Set(commandsOf("build", scripts).map(({ text }) => text))
  const before = commands.slice(0, -1).filter(({ text }) => !installs.test(text) && !ofBuild.has(text))
  const isMigration = ({ from, text }: { from: string; text: string }): boolean =>
    migrates.test(`${from} ${text}`) && !/\bgenerate\b/.test(text)
  const isBuild = (one: { from: string; text: string }): boolean =>
    !isMigration(one) && (builds.test(one.text) || builds.test(one.from))
  const rest = before.filter((one) => !isMigration(one) && !isBuild(one))
  return {
    build: before.filter(isBuild).map(({ text }) => text),
    release: before.filter(isMigration).map(({ text }) => text),
    start: [...rest, ...commands.slice(-1)].map(({ text }) => text).join(" && "),
  }
}

/** Removes the tools that restart a server for its developers, and that select development mode. */
export function forProduction(command: string, main: string | undefined): string {
  const file = "(\\S+\\.[cm]?[jt]s|[\\w./]*\\/[\\w-]+|\\w+)"
  return command
    .replaceAll(/(?<=^|&& )(cross-env|set) (?=\w+=)/g, "")
    .replaceAll(/\b(NODE_ENV=\w+|PORT=\d+)( &&)? /g, "")
    .replace(/\b(?:npx )?nodemon\b.*?(?:--exec|-x) ["']?([^"']+)["']?/, "$1")
    .replace(/\b(?:npx )?(?:nodemon|supervisor|forever(?: start)?)\b(.*)$/, (_, rest: string) => {
      const options = rest.replaceAll(
        / (--watch|-w|--ext|-e|--ignore|-i|--delay|--config) \S+| --inspect\S*| -L\b/g,
        "",
      )
      const target = options.trim() || (main ?? "index.js")
      return `${/\.ts\b/.test(target) ? "ts-node" : "node"} ${target}`
    })
    .replace(
      new RegExp(
        `\\bpm2(?:-runtime)? (?:start )?(?!\\S*(?:ecosystem|\\.json|\\.ya?ml|\\.config)|npm\\b)${file}( .*)?$`,
      ),
      "node $1",
    )
    .replace(/\b(ts-node-dev|tsnd)( --(respawn|poll|clear|exit-child|no-notify))*/, "ts-node")
    .replace(/\btsx watch\b/, "tsx")
    .replaceAll(/ --(watch|inspect\S*)(?= )/g, "")
    .replaceAll("--env-file=", "--env-file-if-exists=")
}

/** The scripts that apply migrations and do nothing else to the data, the most likely first. */
export function migrationScripts(scripts: Scripts): readonly string[] {
  const rank = (name: string): number =>
    (/prod|deploy/.test(name) ? 0 : /migrat/.test(name) ? 1 : 2) + name.length / 100
  return Object.keys(scripts)
    .filter(
      (name) => /migrat|^db[:-](up|deploy|push|update)/.test(name) && /^(?!pre|post)[\w:.-]+$/.test(name),
    )
    .filter((name) => migrates.test(`${name} ${textOf(name, scripts)}`))
    .filter((name) => !harmsData.test(`${name} ${textOf(name, scripts)}`))
    .filter((name) => !/\b(node-pg-migrate|db-migrate|migrate-mongo|knex|typeorm)$/.test(scripts[name] ?? ""))
    .toSorted((a, b) => rank(a) - rank(b))
}
