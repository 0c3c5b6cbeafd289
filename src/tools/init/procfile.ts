import type { ProcessType } from "./plan.ts"

export type Procfile = {
  readonly web: string | undefined
  readonly release: string | undefined
  readonly processes: readonly ProcessType[]
  /** One for each line that was left out. */
  readonly notes: readonly string[]
}

export function parseProcfile(text: string = ""): Procfile {
  const commands = new Map<string, string>()
  const notes: string[] = []
  for (const [i, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(#|\/\/|$)/.test(line)) continue
    const [, name, command = ""] = /^([A-Za-z][\w-]{0,29})\s*:\s*(.+)$/.exec(line.trim()) ?? []
    const place = `Procfile line ${i + 1}`
    if (name === undefined)
      notes.push(
        `${place} was left out: expected NAME: COMMAND, with a name of up to 30 letters, digits, - and _`,
      )
    else if (/^(console|shell|rake)$/.test(name))
      notes.push(`${place} was left out: ${name} is a one-off command; start it with immunity run`)
    else {
      if (commands.has(name)) notes.push(`${place} replaces an earlier ${name}; rename one to run both`)
      commands.set(name, command)
    }
  }
  const { web, release, ...others } = Object.fromEntries(commands)
  const processes = Object.entries(others).map(([name, start]) => ({
    name,
    start,
    isSingleton: isSingletonProcess(name, start),
  }))
  return { web, release, processes, notes }
}

/** Two schedulers would start every job twice. */
const isSingletonProcess = (name: string, start: string): boolean =>
  /clock|scheduler|beat|cron/i.test(name) || /\bcelery\b.*\s(beat|--beat|-B)\b/.test(start)
