// Reads the keys of a service that have both a short and a long form.
import { at, itemsOf, type Tree, textAt, textIn } from "./yaml-tree.ts"

/** Each link as the name of a service and its optional alias. */
export const linksOf = (service: Tree): readonly (readonly string[])[] =>
  itemsOf(at(service, "links")).map((link) => textIn(link).split(":"))

/** The target, the published port and the protocol. */
export function portParts(item: Tree): readonly (string | undefined)[] {
  if (item.kind === "mapping") return ["target", "published", "protocol"].map((key) => textAt(item, key))
  const [address = "", protocol] = textIn(item).split("/")
  const [target, published] = address.split(":").reverse()
  return [target, published, protocol]
}

export function mountParts(
  item: Tree,
): readonly [type: string, source: string | undefined, target: string | undefined, boolean] {
  const long = item.kind === "mapping" ? item : undefined
  const [source, text] = long ? [textAt(long, "source"), textAt(long, "target")] : [undefined, textIn(item)]
  // Compose takes a volume that is one variable for a target.
  if (long && (source || !text?.includes(":")))
    return [textAt(long, "type") ?? "volume", source, text, isTrue(textAt(long, "read_only"))]
  const [first, second, options] = text?.split(/(?<!^[A-Za-z](?=:\\)):/) ?? []
  return second
    ? ["volume", first || undefined, second, hasReadOnly(options)]
    : ["volume", undefined, first || undefined, false]
}

const isTrue = (text = ""): boolean => /^(true|yes|y|on)$/i.test(text)
const hasReadOnly = (options = ""): boolean => options.split(",").includes("ro")
