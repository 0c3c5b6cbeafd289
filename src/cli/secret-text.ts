import { isUtf8 } from "node:buffer"
import { decodeText } from "../api/contract/decode-text.ts"

/**
 * A secret as read from standard input; undefined if it is not text. Only a single line loses its final line
 * break, which `echo` and editors add.
 */
export function secretText(bytes: Buffer): string | undefined {
  const text = decodeText(bytes)
  const hasUtf16Mark = /^(fffe|feff)/.test(bytes.toString("hex", 0, 2))
  // Almost any bytes are valid UTF-16, so without a byte order mark only ASCII is taken for it.
  const isUtf16 = hasUtf16Mark ? !/[\0\uFFFD]/.test(text) : /^[ -~\t\r\n]*$/.test(text)
  if (!isUtf16 && (!isUtf8(bytes) || bytes.includes(0))) return undefined
  return text.replace(/^([^\r\n]*)\r?\n$/, "$1")
}
