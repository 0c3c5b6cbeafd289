// Scripts of package.json run unchanged. Their text only decides which one is chosen.

export type Scripts = Readonly<Record<string, string>>

const maxDepth = 5
const scriptCall = /\b(?:npm|yarn|pnpm)(?: run| run-script)?(?: -s| --silent)? ([\w:.-]+)/g

/** In this order, since `start` is often meant for development. */
const startScripts: readonly string[] =
  "start:prod start:production start-prod start prod production start:server server serve".split(" ")

/** A script such as `prod` may only build or set a variable, and pm2 would leave a daemon. */
const servesNothing = /^(\w+=\S*)?$|\bpm2 |\bbuild$|^(webpack|mix|tsc)\b[^&;]*$|^docker|\S dev\b/
/** These restart a server whenever one of its files changes, and keep running after it has crashed. */
export const watches = /\b(nodemon|ts-node-dev|tsnd|tsx watch|supervisor|forever)\b|\bnode .*--watch\b/

const migrates = /migrat|\b(db|kit)[ :]push\b/
/** Commands that write new migrations, undo them, or empty the database. */
const harmsData =
  /\b(dev|reset|drop|fresh|refresh|force-reset|undo|rollback|revert|down|create|make|new|generate|seed|status|list|test|accept-data-loss)\b|push.*--force/

export const runScript = (name: string): string => (name === "start" ? "npm start" : `npm run ${name}`)

/** The script of a command such as `yarn jobs`. npm runs it, since Yarn and pnpm may first try to install something. */
export const scriptCalledBy = (command: string, scripts: Scripts): string | undefined =>
  /^(?:npm|pnpm|yarn)(?: run)? ([\w:.-]+)$/
    .exec(command)
    ?.slice(1)
    .find((name) => Object.hasOwn(scripts, name))

/** Whether a command starts other packages of the repository. */
export const delegates = (command: string): boolean =>
  /\bcd \S|--prefix|--cwd|--workspace|\s-w\s|--filter|\s-F\s|\bworkspaces? |concurrently|\b(turbo|lerna|nx|run-p) |npm-run-all/.test(
    command,
  )

/** The text of a script, preceded by that of the scripts that it calls. */
export function textOf(name: string, scripts: Scripts): string {
  const seen = new Set<string>()
  const visit = (one: string, depth: number): readonly string[] => {
    const script = Object.hasOwn(scripts, one) ? scripts[one] : undefined
    if (script === undefined || seen.has(one) || depth > maxDepth) return []
    seen.add(one)
    const called = [`pre${one}`, ...[...script.matchAll(scriptCall)].map(([, other = ""]) => other)]
    return [...called.flatMap((other) => visit(other, depth + 1)), script]
  }
  return visit(name, 0).join(" && ")
}

/** The script that starts a server. One that watches its files is the last choice. */
export function startScript(scripts: Scripts): string | undefined {
  const usable = startScripts.filter((name) => name in scripts && !servesNothing.test(scripts[name] ?? ""))
  return usable.find((name) => !watches.test(textOf(name, scripts))) ?? usable[0]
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

export const startScriptText = ({ scripts = {} }: { readonly scripts?: Scripts } = {}): string =>
  textOf(startScript(scripts) ?? "start", scripts)
