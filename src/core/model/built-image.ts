import type { ImageFolders } from "./data-folder.ts"
import type { Digest } from "./ids.ts"

/** What a build reports about an ordinary image, or about the images of Compose files. */
export type BuiltImage = ImageFolders & {
  /** By Compose service: its image. */
  readonly parts?: Readonly<Record<string, Digest>>
}
