import type { Control } from "../../../core/exploration/run.ts"
import type { PageContent, PageElement, PageField, PageForm } from "../in-page/types.ts"
import type { Site } from "../protocol.ts"
import { belongsTo, pathOf, shapeOf } from "./site.ts"

/** An element of the page as it was last read, with the description that a step can store. */
export type Located<Element extends PageElement = PageElement> = Element & { readonly control: Control }
export type Field = Located<PageField>
export type Form = Located<Omit<PageForm, "fields"> & { readonly fields: readonly Field[] }>

export type View = Omit<PageContent, "links" | "buttons" | "forms"> & {
  readonly path: string
  readonly page: string
  /** Links within the site, and the others. */
  readonly links: readonly Located[]
  readonly otherLinks: readonly PageElement[]
  /** Without the buttons that submit text. */
  readonly buttons: readonly Located[]
  readonly forms: readonly Form[]
}

/** Text without the parts that differ between the entries of a list. */
export const generalized = (text: string): string =>
  text.replace(/kwi[a-z]{5}.*/is, "*").replace(/[\da-f-]{16,}|\d+|:r\w{1,3}:|[«_]r_?\w{1,3}[»_]/gi, "#")

const addressOf = (site: Site, url: string): string => (url === "" ? "" : shapeOf(pathOf(site, url)))

/** `url` is absolute or empty. */
export function keyOf(
  site: Site,
  kind: Control["kind"],
  { url, name, label, classes }: Pick<PageElement, "url" | "name" | "label" | "classes">,
): string {
  const words = generalized(kind === "button" ? `${name} ${label || classes}` : name || label)
  return `${kind} ${addressOf(site, url)} ${kind === "link" ? "" : words}`
}

export function viewOf(site: Site, content: PageContent): View {
  const found = <Element extends PageElement>(
    kind: Control["kind"],
    element: Element,
    name = element.name,
  ) => {
    const { label, classes, place, entry } = element
    const url = element.url && (URL.parse(element.url, content.url)?.href ?? element.url)
    const [key, address] = [keyOf(site, kind, { url, name, label, classes }), addressOf(site, url)]
    return { ...element, control: { kind, key, label, name, address, classes, place, entry } }
  }
  const forms = content.forms.map((form): Form => {
    const names = form.fields.map(({ name, label, type }) => generalized(name || label) || type)
    const fields = form.fields.map((field) => found("field", field))
    return found("form", { ...form, fields }, [...new Set(names)].join(", "))
  })
  const submitters = new Set(
    forms.flatMap(({ fields, buttons }) =>
      fields.some((one) => isText(one) || one.type === "password") ? buttons[0]?.place : [],
    ),
  )
  const path = pathOf(site, content.url)
  return {
    ...content,
    path,
    page: shapeOf(path),
    links: content.links.filter(({ url }) => belongsTo(site, url)).map((link) => found("link", link)),
    otherLinks: content.links.filter(({ url }) => !belongsTo(site, url)),
    buttons: content.buttons.filter(({ place }) => !submitters.has(place)).map((one) => found("button", one)),
    forms,
  }
}

export const controlsIn = ({ links, buttons, forms }: View): readonly Located[] => [
  ...forms,
  ...buttons,
  ...links,
]

/** The same for all orders and filters of a list. */
export const kindOf = ({ page, title }: Pick<View, "page" | "title">): string =>
  `${page.split("?")[0]} ${generalized(title)}`

export const passwordsIn = ({ fields }: Form): readonly Field[] =>
  fields.filter(({ type }) => type === "password")

export const isText = ({ type }: PageField): boolean =>
  ["text", "email", "search", "tel", "url", "textarea", "editor"].includes(type)

/** Names, classes and addresses are mostly English, whatever the language of the labels. */
export const wordsOf = ({
  label,
  name,
  classes,
  address,
}: Pick<Control, "label" | "name" | "classes" | "address">): string =>
  `${label} ${name} ${classes} ${address}`.replace(/([a-z])([A-Z])/g, "$1 $2").toLowerCase()
