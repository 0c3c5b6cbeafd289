import { generateKeyPairSync } from "node:crypto"
import { mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { expect, it, vi } from "vitest"
import { issueCertificate } from "../../agent/trust/certificate.ts"
import { testFolder } from "../../testing/folders.ts"
import { acmeFiles } from "../acme/account.ts"
import { Orders } from "../acme/orders.ts"
import { routeTo } from "../router.fixture.ts"
import { CertificateKeeper } from "./certificate-keeper.ts"

const day = 86_400_000

it("never orders a wildcard certificate, but asks for one, shares it and reports its expiry", async () => {
  const dir = testFolder()
  await mkdir(acmeFiles(dir).dir)
  await writeFile(acmeFiles(dir).account, JSON.stringify({ directory: "https://127.0.0.1:1/directory" }))
  const begin = vi.spyOn(Orders.prototype, "begin").mockReturnValue()
  const keeper = new CertificateKeeper(dir, () => undefined)
  const hosts = ["shop.test", "*.shop.test"]
  await keeper.refresh(hosts)
  expect(begin).toHaveBeenLastCalledWith(["shop.test"], false)
  expect(keeper.certificateProblems).toEqual([
    { host: "*.shop.test", problem: expect.stringContaining("DNS challenge") },
  ])

  const keys = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const certificate = await issueCertificate({
    subject: "shop",
    publicKey: keys.publicKey,
    notBefore: Date.now() - 85 * day,
    notAfter: Date.now() + 5 * day,
    issuer: { name: "shop", ...keys },
    names: ["*.shop.test"],
  })
  const pem = certificate + keys.privateKey.export({ type: "pkcs8", format: "pem" })
  await writeFile(join(dir, "own.pem"), pem, { mode: 0o600 })
  await keeper.refresh(hosts)
  expect(begin).toHaveBeenLastCalledWith(["shop.test"], false)
  expect(keeper.certificateProblems).toMatchObject([
    { problem: expect.stringContaining("not renewed automatically") },
  ])
  expect((await keeper.exportAll([routeTo([], { hosts })])).certificates).toEqual({ "_.shop.test": pem })
})
