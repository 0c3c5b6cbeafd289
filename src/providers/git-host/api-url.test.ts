import { expect, it } from "vitest"
import { apiUrlOf } from "../../lib/git-host-api.ts"
import { gitHostName, isApiOf } from "./index.ts"

it.each([
  ["github", "https://github.com/team/shop.git"],
  ["github", "https://github.example.com/team/shop"],
  ["gitlab", "https://gitlab.com/group/team/shop.git"],
  ["gitea", "https://git.example.com:3000/team/shop/"],
] as const)("a token that is stored for %s at %s is found again", (kind, url) => {
  const stored = apiUrlOf(url, kind, "a:b@c/d")
  expect([gitHostName(stored), isApiOf(stored, url)]).toEqual([kind, true])
  expect(decodeURIComponent(new URL(stored).username)).toBe("a:b@c/d")
})
