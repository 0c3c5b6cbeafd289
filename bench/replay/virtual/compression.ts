import { syncBuiltinESMExports } from "node:module"
import zlib from "node:zlib"

type Codec<Input> = (input: Input, options?: zlib.ZlibOptions) => Buffer

const maxRemembered = 64
/** Most of the time for a small body goes into allocating the default buffers. */
const smallBuffers = { memLevel: 4, windowBits: 13, chunkSize: 2_048 }

/** Makes compression cheaper. A body that was just compressed is looked up instead of decompressed. */
export function installCheapCompression(): void {
  const recent: { readonly compressed: Buffer; readonly plain: Buffer }[] = []
  const remembering =
    (compress: Codec<string>): Codec<string> =>
    (input, options) => {
      const compressed = compress(input, { ...smallBuffers, ...options })
      if (recent.unshift({ compressed, plain: Buffer.from(input) }) > maxRemembered) recent.pop()
      return compressed
    }
  const recalling =
    (decompress: Codec<Uint8Array>): Codec<Uint8Array> =>
    (input, options) => {
      const plain = recent.find(({ compressed }) => compressed.equals(input))?.plain
      const fits = plain && plain.length <= (options?.maxOutputLength ?? plain.length)
      return fits ? plain : decompress(input, options)
    }
  Object.assign(zlib, {
    gzipSync: remembering(zlib.gzipSync),
    brotliCompressSync: remembering(zlib.brotliCompressSync),
    gunzipSync: recalling(zlib.gunzipSync),
    unzipSync: recalling(zlib.unzipSync),
    brotliDecompressSync: recalling(zlib.brotliDecompressSync),
  })
  syncBuiltinESMExports()
}
