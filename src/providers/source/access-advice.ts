import { apiUrlOf, hostedKindOf } from "../../lib/git-host-api.ts"
import type { Address } from "./git-address.ts"

/** Hosts report a repository that a token may not read as missing. */
const denied =
  /could not read (Username|Password)|Authentication (failed|required)|Authorization error|credentials for \S+ not found|Bad credentials|error: 40[13]|repository '\S+' not found/i

/** The fix if git's failure means that access was denied. `tokenName` names the stored token that was offered. */
export function accessAdvice(
  { url }: Address,
  said: string,
  tokenName: string | undefined,
): string | undefined {
  if (/Permission denied \(publickey/.test(said))
    return "The host accepts no SSH key of the user that runs immunity serve; add that user's public key to this repository as a deploy key. Tokens apply only to https URLs"
  if (!url.startsWith("https:") || !denied.test(said)) return undefined
  const kind = hostedKindOf(url)
  const apiUrl = kind
    ? apiUrlOf(url, kind, "TOKEN")
    : "its API URL with the token (see docs/deploy/git-hosts.md)"
  const save = (name: string): string =>
    `${apiUrl} in url.txt, and run on the server: immunity webhook set ${name} < url.txt`
  return tokenName === undefined
    ? `No token is stored for this repository. If the URL is correct, save ${save(nameFor(url))}`
    : `The token stored as ${tokenName} was refused: it has expired, or may not read this repository. With a new token, save ${save(tokenName)}`
}

const nameFor = (url: string): string =>
  `${/([a-z][a-z\d-]{0,29})[^/]*\/?$/.exec(url.toLowerCase())?.[1] ?? "git"}-repo`
