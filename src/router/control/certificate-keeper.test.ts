import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it, vi } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { first } from "../certificates.fixture.ts"
import { CertificateKeeper } from "./certificate-keeper.ts"

it("reports each host's certificate expiry and omits hosts without one", async () => {
  const dir = testFolder()
  writeFileSync(join(dir, "first.test.pem"), first.cert + first.key, { mode: 0o600 })
  const keeper = new CertificateKeeper(dir, () => undefined)
  await keeper.refresh(["first.test", "other.test"])
  const [from, until] = [Date.UTC(2026, 10, 21, 7, 55, 5), Date.UTC(2126, 9, 28, 7, 55, 5)]
  expect(keeper.served).toEqual([{ host: "first.test", from, until }])
  await keeper.refresh([])
  expect(keeper.served).toEqual([])
})

it("reports the host, expiry and fix for a certificate without automatic renewal", async () => {
  const dir = testFolder()
  writeFileSync(join(dir, "first.test.pem"), first.cert + first.key, { mode: 0o600 })
  const keeper = new CertificateKeeper(dir, () => undefined)
  const problemsAt = async (at: number) => {
    vi.setSystemTime(at)
    await keeper.refresh(["first.test"])
    return keeper.certificateProblems.map(({ problem }) => problem)
  }
  try {
    expect(await problemsAt(Date.UTC(2126, 9, 1))).toEqual([])
    expect(await problemsAt(Date.UTC(2126, 9, 20))).toEqual([
      "The certificate of first.test expires on 2126-10-28 and is not renewed automatically. Add a new one: immunity certificate add",
    ])
    expect(await problemsAt(Date.UTC(2126, 9, 29))).toEqual([
      expect.stringContaining("expired on 2126-10-28"),
    ])
  } finally {
    vi.useRealTimers()
  }
})
