import { generateKeyPairSync } from "node:crypto"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, expect, it, vi } from "vitest"
import { issueCertificate } from "../../agent/trust/certificate.ts"
import { removeFolder, temporaryFolder } from "../../tools/demo/leftovers.ts"
import { addCertificate, certificateFolder, removeCertificate } from "./certificates.ts"

const dir = temporaryFolder("immunity-certificates")
const options = { dir, routerDir: join(dir, "router") }
afterAll(() => removeFolder(dir))

async function writeCertificate(file: string, name: string, days: number) {
  const keys = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const certificate = await issueCertificate({
    subject: name,
    names: [name],
    publicKey: keys.publicKey,
    notBefore: Date.now(),
    notAfter: Date.now() + days * 86_400_000,
    issuer: { name, ...keys },
  })
  writeFileSync(file, certificate + keys.privateKey.export({ type: "pkcs8", format: "pem" }))
}

async function outputOfAdd(file: string) {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
  try {
    await addCertificate(file, undefined, options)
    return write.mock.calls.join("")
  } finally {
    write.mockRestore()
  }
}

it("promises to serve a new certificate only if no other is valid longer", async () => {
  mkdirSync(options.routerDir)
  const own = join(dir, "own.pem")
  await writeCertificate(own, "shop.example.com", 30)
  await writeCertificate(join(certificateFolder(options), "wildcard.pem"), "*.example.com", 90)
  expect(await outputOfAdd(own)).toMatch(/not served for shop\.example\.com .* immunity certificate remove/)
  removeCertificate("wildcard", options)
  expect(await outputOfAdd(own)).toContain("the router will serve it")
})
