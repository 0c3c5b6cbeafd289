import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { describe, expect, it, onTestFinished } from "vitest"
import { openAuthority } from "../../agent/trust/authority.ts"
import { Registry } from "../../agent/trust/registry.ts"
import { readAccess, writeAccess } from "../../auth/access-file.ts"
import { systemClock as clock } from "../../providers/clock/system.ts"
import { aesSealer } from "../../providers/sealer/index.ts"
import type { SharedSettings } from "../../store/shared-settings.ts"
import { openStore, type Store } from "../../store/store.ts"
import { type Folders, foldersIn, webhookSecretIn } from "../folders.ts"
import { readSecret, writeSecret } from "../secret-files.ts"
import { shareSettings } from "./share-settings.ts"

async function newStore(): Promise<Store> {
  const store = await openStore({ path: ":memory:", clock })
  onTestFinished(() => store.close())
  return store
}

function newFolders(): Folders {
  const dir = mkdtempSync(join(tmpdir(), "settings-"))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  return foldersIn(dir)
}

async function controlPlane(stored: SharedSettings, folders = newFolders(), key = "k".repeat(43)) {
  const sealer = aesSealer({ whose: "its key", key: () => key })
  const sharing = await shareSettings({ folders, stored, sealer, clock, log: { warn: () => undefined } })
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => (closing ??= sharing.close())
  onTestFinished(close)
  return { folders, synchronize: sharing.synchronize, close }
}

const setUsers = ({ access }: Folders, ...names: readonly string[]): Promise<void> =>
  writeAccess(access, { tokens: [], people: names.map((name) => ({ name, addresses: [], sessions: "" })) })

const usersOf = ({ access }: Folders): readonly string[] =>
  readAccess(access)
    .people.map(({ name }) => name)
    .sort()

describe("shared settings", () => {
  it("give control planes that start together one authority and one webhook secret", async () => {
    const { settings } = await newStore()
    const planes = await Promise.all([controlPlane(settings), controlPlane(settings)])
    const [one, other] = await Promise.all(
      planes.map(async ({ folders }) => [
        webhookSecretIn(folders),
        (await openAuthority(folders.servers, clock.now())).fingerprint,
      ]),
    )
    expect(one).toEqual(other)
  })

  it("keep users that were added on both control planes at the same time", async () => {
    const { settings } = await newStore()
    const [a, b] = [await controlPlane(settings), await controlPlane(settings)]
    await Promise.all([setUsers(a.folders, "ana"), setUsers(b.folders, "bo")])
    await Promise.all([a.synchronize(), b.synchronize()])
    await Promise.all([a.synchronize(), b.synchronize()])
    expect([usersOf(a.folders), usersOf(b.folders)]).toEqual([
      ["ana", "bo"],
      ["ana", "bo"],
    ])
  })

  it("do not bring back a user who was removed while a control plane was down", async () => {
    const { settings } = await newStore()
    const a = await controlPlane(settings)
    await setUsers(a.folders, "ana", "bo")
    await a.synchronize()
    const b = await controlPlane(settings)
    await b.close()
    await setUsers(a.folders, "bo")
    await a.synchronize()

    await controlPlane(settings, b.folders)

    expect(usersOf(b.folders)).toEqual(["bo"])
  })

  it("let a server join through one control plane with the invitation of another, once", async () => {
    const { settings } = await newStore()
    const [a, b] = [await controlPlane(settings), await controlPlane(settings)]
    const [ofA, ofB] = [Registry.open(a.folders.servers, clock), Registry.open(b.folders.servers, clock)]
    onTestFinished(() => [ofA, ofB].forEach((registry) => void registry.close()))
    const { secret } = ofA.invite("america", "ana", 60_000)
    await a.synchronize().then(b.synchronize)

    expect(ofB.redeem("america", secret)).toBe(true)
    ofB.join("america", "10.0.0.11:7301", "key", 1)
    await b.synchronize().then(a.synchronize)

    expect(ofA.joined()).toEqual(ofB.joined())
    expect(ofA.redeem("america", secret)).toBe(false)
  })

  it("are encrypted, and part of a backup", async () => {
    const [store, restored] = [await newStore(), await newStore()]
    const { folders, synchronize } = await controlPlane(store.settings)
    writeSecret(folders.webhooks, "chat", "https://chat.example.com/secret")
    await synchronize()
    const lines: string[] = []
    for await (const line of store.backup()) lines.push(line.trimEnd())
    expect(lines.join()).not.toContain("chat.example.com")

    await restored.restore(
      (async function* () {
        yield* lines
      })(),
    )

    const fresh = await controlPlane(restored.settings)
    expect(readSecret(fresh.folders.webhooks, "chat")).toBe("https://chat.example.com/secret")
    expect(readFileSync(fresh.folders.webhookSecret)).toEqual(readFileSync(folders.webhookSecret))
    await expect(controlPlane(restored.settings, newFolders(), "x".repeat(43))).rejects.toThrow("another key")
  })
})
