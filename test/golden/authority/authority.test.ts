import { X509Certificate } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { newKey, openAuthority, serverHost } from "../../../src/agent/trust/authority.ts"
import { testFolder } from "../../../src/testing/folders.ts"

it("signs certificates with an authority that a released version created", async () => {
  // The key in this file was generated for this test, and protects nothing.
  const released = readFileSync(join(import.meta.dirname, "a87d8e2.txt"), "utf8")
  const folder = testFolder()
  writeFileSync(join(folder, "authority.pem"), released, { mode: 0o600 })
  const authority = await openAuthority(folder, Date.now())
  const { cert } = await authority.issue(serverHost("a"), newKey().publicKey, Date.now())
  const issued = new X509Certificate(cert)
  const issuer = new X509Certificate(released)
  expect(issued.checkIssued(issuer)).toBe(true)
  expect(issued.verify(issuer.publicKey)).toBe(true)
})
