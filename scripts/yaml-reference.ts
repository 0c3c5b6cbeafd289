import { readFileSync } from "node:fs"
import { Document, isSeq, visit } from "yaml"
import {
  defaultOf,
  describeLosses,
  type KeyDescription,
  rollbackEffects,
} from "../src/config/key-descriptions.ts"
import { PinsSchema } from "../src/config/schema.ts"
import { keysOf, type Schema, type SchemaKey } from "../src/config/schema-keys.ts"
import { anchorOf } from "../test/manual/pages.ts"
import { descriptions, documentedKeys, fragmentWith } from "./yaml-examples.ts"

const pinnable = new Set(
  keysOf(PinsSchema as Schema).map(({ path }) => path.replace("regions.NAME", "regions[]")),
)

/** The keys of immunity.yaml as Markdown: an index, and a section for each key. */
export function yamlReference(): string {
  const topLevel = [...documentedKeys.keys()].filter((path) => !path.includes("."))
  const sections = [...documentedKeys].map(([path, keys]) => {
    const described = descriptions[path]
    if (!described) throw new Error(`the key ${path} has no description; add it to src/config/keys.yaml`)
    return sectionOf(path, keys, described)
  })
  const index = topLevel.toSorted().map((key) => `[\`${key}\`](#${key.toLowerCase()})`)
  return `${[index.join(", "), ...sections].join("\n\n")}\n`
}

function sectionOf(path: string, keys: readonly SchemaKey[], described: KeyDescription): string {
  const { about, see, example } = described
  const isRequired = keys.every(({ required }) => required.includes(path.split(".").at(-1) ?? ""))
  const fallback = defaultOf(described)
  const outer = descriptions[path.replace(/(\[\]|\.NAME)?\.[^.]+$|^[^.]+$/, "")]
  const choices = choicesOf(keys[0]?.schema ?? {})
  const facts = [
    fallback === undefined ? isRequired && "Required." : `Default: ${fallback}.`,
    choices.length > 1 && `Values: ${choices.map((choice) => `\`${choice}\``).join(", ")}.`,
    described.rollback !== outer?.rollback && rollbackEffects[described.rollback],
    describeLosses(described),
    canBePinned(path) && "A server can pin it.",
  ]
  return [
    `${path.includes(".") ? "###" : "##"} \`${path}\``,
    [about, ...facts, see && `See [${titleOf(see)}](../${see}).`].filter(Boolean).join(" "),
    `\`\`\`yaml\n${compactYaml(fragmentWith(path, example, described))}\`\`\``,
  ].join("\n\n")
}

/** Only some keys of `build`, `run` and `release` can be pinned; all other keys are pinned as a whole. */
const canBePinned = (path: string): boolean =>
  pinnable.has(path) && path.split(".").length === (/^(build|run|release)\b/.test(path) ? 2 : 1)

/** Empty unless the value is one of a list of words. */
function choicesOf({ anyOf, items }: Schema): readonly string[] {
  const forms = anyOf ?? items?.anyOf ?? []
  return forms.every((form) => "const" in form) ? [...new Set(forms.map((form) => String(form.const)))] : []
}

/** The heading that a link leads to. */
function titleOf(link: string): string {
  const [page, anchor] = link.split("#")
  const titles = readFileSync(`docs/${page}`, "utf8").match(/(?<=^#+ ).+/gm) ?? []
  return titles.find((title) => anchor === undefined || anchorOf(title) === anchor) ?? link
}

const maxInlineLength = 90

/** A value is written on one line if it is short. The items of a top-level list get a line each. */
function compactYaml(fragment: object): string {
  const document = new Document(fragment, { aliasDuplicateObjects: false })
  visit(document, {
    Collection(_, node, ancestors) {
      const depth = isSeq(node) ? 3 : 1
      node.flow = ancestors.length > depth && JSON.stringify(node).length <= maxInlineLength
    },
  })
  return document.toString({ lineWidth: 0 }).replaceAll(/\[ (.*?) \]/g, "[$1]")
}
