import type { Manifest } from "./manifest.ts"

/**
 * The URL path for which a site was built, such as `/shop` for Vite's `base: "/shop/"`, or else the empty string.
 * Its index page refers to the site's own files with that prefix, whichever tool built it.
 */
export function basePathOf(files: Manifest, indexPage: string): string {
  const urls = [...indexPage.matchAll(/\b(?:src|href)=["']?(\/[^/"'\s>?#][^"'\s>?#]{0,2000})/gi)]
  const prefixes = urls.flatMap(([, url = ""]) => prefixOf(files, decodePath(url) ?? url) ?? [])
  const counts = new Map<string, number>()
  for (const prefix of prefixes) counts.set(prefix, (counts.get(prefix) ?? 0) + 1)
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0] ?? ""
}

/** The shortest prefix without which the path names a file of the site. */
function prefixOf(files: Manifest, path: string): string | undefined {
  for (let at = 0; at !== -1; at = path.indexOf("/", at + 1))
    if (files[path.slice(at)]) return path.slice(0, at)
  return undefined
}

export function decodePath(path: string): string | undefined {
  try {
    return decodeURIComponent(path)
  } catch {
    return undefined
  }
}
