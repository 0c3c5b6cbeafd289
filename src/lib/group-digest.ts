import { hash } from "node:crypto"
import { canonicalJson } from "../core/model/canonical-json.ts"
import type { Digest } from "../core/model/ids.ts"
import type { Provenance } from "../ports/provenance.ts"

/** The digest of a release of Compose files. The tree is part of it, because containers mount its files. */
export const groupDigest = ({ parts, tree }: Pick<Provenance, "parts" | "tree">): Digest =>
  `sha256:${hash("sha256", canonicalJson({ parts, tree }), "hex")}`

/** The images in the engine that an artifact consists of. */
export const imagesOf = ({ image, parts }: Pick<Provenance, "image" | "parts">): readonly Digest[] =>
  parts ? [...new Set(Object.values(parts))] : [image]
