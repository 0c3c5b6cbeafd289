import { createReadStream } from "node:fs"
import { buffer } from "node:stream/consumers"

/** The parts of a build's repository besides the files. `object` is git's commit object, as bytes in latin1. */
export type Checkout = {
  readonly object: string
  readonly branch?: string | undefined
  readonly tags?: readonly string[] | undefined
}

const block = 512
const maxBytes = 1024 ** 2
const keyword = " comment=immunity-checkout "

/**
 * A pax comment to put before a commit's tar. Tar skips it, so an older agent unpacks the same files. It is empty
 * for an oversized commit.
 */
export function commitHeader(checkout: Checkout): Buffer {
  const rest = Buffer.from(`${keyword}${JSON.stringify(checkout)}\n`)
  // A record starts with its own length, including these digits.
  const size = rest.length + String(rest.length + String(rest.length).length).length
  if (size > maxBytes) return Buffer.alloc(0)
  const bytes = Buffer.alloc(block + Math.ceil(size / block) * block)
  const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, "0")
  bytes.write("pax_global_header", 0)
  bytes.write(
    ["0000666", octal(0, 7), octal(0, 7), octal(size, 11), octal(0, 11), "        g"].join("\0"),
    100,
  )
  bytes.write("ustar\x0000", 257)
  bytes.write(
    `${octal(
      bytes.reduce((sum, byte) => sum + byte),
      6,
    )}\0`,
    148,
  )
  rest.copy(bytes, block + bytes.write(String(size), block))
  return bytes
}

/** Undefined if the tar does not start with a `commitHeader`, as that of an older control plane. */
export async function readCommitHeader(tar: string): Promise<Checkout | undefined> {
  const start = await buffer(createReadStream(tar, { end: block + maxBytes }))
  if (start.toString("latin1", 156, 157) !== "g") return undefined
  const record = start.toString("utf8", block, start.indexOf("\n", block)).replace(/^\d+/, "")
  return record.startsWith(keyword) ? (JSON.parse(record.slice(keyword.length)) as Checkout) : undefined
}
