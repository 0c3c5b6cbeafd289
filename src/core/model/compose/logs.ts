// The log of a group has the lines of all its containers, each after its container's name.

/** No application begins a line like this, so the logs of other instances are never taken for a group's. */
const prefix = /^([\w.-]{1,80}) │ /

export const prefixOf = (container: string): string => `${container} │ `

/** `container` is undefined for a line of an instance that is no group. */
export function splitLine(line: string): { readonly container: string | undefined; readonly text: string } {
  const [whole = "", container] = prefix.exec(line) ?? []
  return { container, text: line.slice(whole.length) }
}

export const linesOfContainer = (log: string, container: string): string =>
  log
    .split("\n")
    .filter((line) => splitLine(line).container === container)
    .join("\n")
