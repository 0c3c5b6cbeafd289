// The parts of a step's result that are read from its page.
import type { FieldValue, StepResult } from "../../../core/exploration/run.ts"
import type { Site } from "../protocol.ts"
import { pathOf, shapeOf } from "./site.ts"
import { controlsIn, type Field, type Form, type View } from "./view.ts"

export const fieldValueOf = (form: Form, { control, label, name, type, value }: Field): FieldValue => ({
  form: form.control.key,
  name: `${type} ${control.key}`,
  label: label || name || type,
  value,
  ...((type === "select" || type === "radio") && { isChoice: true }),
})

export function revealedBetween(before: View, after: View): readonly string[] {
  const partsOf = (view: View): readonly string[] => [
    ...view.text,
    ...controlsIn(view).flatMap(({ isVisible, label, name }) => (isVisible ? label || name : [])),
  ]
  const earlier = new Set(partsOf(before))
  return [...new Set(partsOf(after))].filter((part) => !earlier.has(part)).slice(0, 50)
}

export function contentOf(
  site: Site,
  view: View,
): Pick<StepResult, "path" | "page" | "title" | "text" | "hasElements" | "links" | "fields"> {
  const { path, page, title, text, hasElements } = view
  const links = [...view.links, ...view.otherLinks].filter(({ isVisible }) => isVisible)
  return {
    path: path.slice(0, 300),
    page,
    title,
    text,
    hasElements,
    links: links.map(({ label, url }) => `${label} → ${shapeOf(pathOf(site, url))}`),
    fields: view.forms.flatMap((form) =>
      form.fields.filter(({ type }) => type !== "password").map((field) => fieldValueOf(form, field)),
    ),
  }
}
