import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { explainRefusal } from "./namespace-refusal.ts"

const ubuntu = {
  "sys/kernel/apparmor_restrict_unprivileged_userns": "1",
  "sys/kernel/unprivileged_userns_clone": "1",
  "sys/user/max_user_namespaces": "15000",
  "self/status": "Name:\tnode\nSeccomp:\t0\nSeccomp_filters:\t0",
}

it.each([
  ["AppArmor", 1000, ubuntu, "immunity service allow-namespaces"],
  ["Debian's switch", 1000, { "sys/kernel/unprivileged_userns_clone": "0" }, "unprivileged_userns_clone=1"],
  ["a limit of 0", 1000, { ...ubuntu, "sys/user/max_user_namespaces": "0" }, "max_user_namespaces=15000"],
  ["a filter", 1000, { ...ubuntu, "self/status": "Name:\tnode\nSeccomp:\t2\n" }, "RestrictNamespaces="],
  ["root without capabilities", 0, { ...ubuntu, "sys/user/max_user_namespaces": "0" }, "CAP_SYS_ADMIN"],
  ["an unknown cause", 1000, {}, "run the agent as root"],
])("names the fix for %s", (_, uid, files, fix) => {
  const proc = testFolder()
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(proc, path)), { recursive: true })
    writeFileSync(join(proc, path), `${text}\n`)
  }
  expect(explainRefusal(uid, proc).fix).toContain(fix)
})
