export type Encoding = "br" | "gzip"

export type SiteFile = {
  /** Relative to the artifact. */
  readonly path: string
  /** Of the content. Compressed copies are stored beside the manifest as `HASH.ENCODING`. */
  readonly hash: string
  readonly type: string
  readonly encodings: readonly Encoding[]
  readonly immutable: boolean
}

/** Every file that may be served, by its decoded URL path. */
export type Manifest = Readonly<Record<string, SiteFile>>

export const manifestName = "manifest.json"
