import { brotliDecompressSync, constants, inflateSync, unzipSync, zstdDecompressSync } from "node:zlib"
import { bodyTraits, formatOf } from "../../core/responses/body-traits.ts"
import type { Page } from "../../core/responses/html-page.ts"
import { htmlTraits } from "../../core/responses/html-traits.ts"
import type { Traits } from "../../core/responses/traits.ts"
import { maxBatch } from "../endpoints/operations.ts"
import { headerValue } from "../http/headers.ts"
import { isHtml } from "../skew/request-kind.ts"
import { protectionTraits } from "./protection-traits.ts"
import { readPage } from "./read-page.ts"
import { maxBodyBytes, type Sample, type SampleTraits } from "./sample.ts"

type Body = { readonly text: string | undefined; readonly page: Page | undefined }

/** The traits of one response. Time and memory are linear in the size of its body. */
export function inspect(sample: Sample, { text, page }: Body = readBody(sample)): SampleTraits {
  const { request, response, signals } = sample
  const format = formatOf(headerValue(response.headers, "content-type"))
  const content = (): readonly Traits[] =>
    page ? [htmlTraits(page)] : text !== undefined && format ? bodyTraits(text, format, sample, maxBatch) : []
  return {
    content: signals.content ? content() : [],
    protection: signals.protection ? protectionTraits(request, response, page, text) : undefined,
  }
}

export function readBody(sample: Sample): Body {
  const text = textOf(sample)
  return { text, page: text !== undefined && isHtml(sample.response) ? readPage(text) : undefined }
}

const limit = { maxOutputLength: maxBodyBytes }

const decoders: Readonly<Record<string, (body: Uint8Array) => Uint8Array>> = {
  identity: (body) => body,
  gzip: (body) => unzipSync(body, limit),
  deflate: (body) => inflateSync(body, limit),
  br: (body) => brotliDecompressSync(body, limit),
  // HTTP allows a window of 8 MB.
  zstd: (body) => zstdDecompressSync(body, { ...limit, params: { [constants.ZSTD_d_windowLogMax]: 23 } }),
}

/** Undefined for a body that is missing, too large or not decodable. */
function textOf({ response, body }: Sample): string | undefined {
  const encoding = headerValue(response.headers, "content-encoding")?.toLowerCase() ?? "identity"
  const decode = Object.hasOwn(decoders, encoding) ? decoders[encoding] : undefined
  if (!body || body.length === 0 || !decode) return undefined
  const charset = /charset="?([\w-]+)/i.exec(headerValue(response.headers, "content-type") ?? "")?.[1]
  try {
    return new TextDecoder(charset).decode(decode(body))
  } catch {
    return undefined
  }
}
