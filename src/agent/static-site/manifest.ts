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

/** The real URL path of each link to a folder, both without a final slash. */
export type FolderLinks = Readonly<Record<string, string>>

export const manifestName = "manifest.json"
export const linksName = "links.json"
