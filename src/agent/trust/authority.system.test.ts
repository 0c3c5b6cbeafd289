import { execFileSync, spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { newKey, openAuthority, serverHost } from "./authority.ts"

const hasOpenSsl = spawnSync("openssl", ["version"]).status === 0

it.skipIf(!hasOpenSsl).each(["sslserver", "sslclient"])(
  "issues certificates that OpenSSL accepts as %s",
  async (purpose) => {
    const folder = testFolder()
    const now = Date.now()
    const authority = await openAuthority(join(folder, "control"), now)
    const { cert } = await authority.issue(serverHost("a"), newKey().publicKey, now)
    writeFileSync(join(folder, "ca.pem"), authority.certificate)
    writeFileSync(join(folder, "leaf.pem"), cert)
    const args = ["verify", "-x509_strict", "-purpose", purpose, "-CAfile", "ca.pem", "leaf.pem"]
    expect(execFileSync("openssl", args, { cwd: folder, encoding: "utf8" })).toContain("OK")
  },
)
