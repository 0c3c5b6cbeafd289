import { createHash } from "node:crypto"
import { canListen } from "../../lib/can-listen.ts"
import { deployedApps } from "./deployed-apps.ts"

const first = 8_101
const pairs = 900

/**
 * Two adjacent ports that are free and unused by deployed applications. The search starts from the name's hash,
 * so that projects differ before any of them is deployed.
 */
export async function freePair(app: string): Promise<readonly [number, number]> {
  const given = new Set(
    (await deployedApps()).flatMap(({ regions }) =>
      regions.map(({ listen }) => Number(listen.split(":").at(-1))),
    ),
  )
  const isFree = async (port: number) => !given.has(port) && (await canListen(port))
  const offset = createHash("sha256").update(app).digest().readUInt32BE()
  for (let i = 0; i < pairs; i++) {
    const port = first + 2 * ((offset + i) % pairs)
    if ((await isFree(port)) && (await isFree(port + 1))) return [port, port + 1]
  }
  return [first, first + 1]
}
