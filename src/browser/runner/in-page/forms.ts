import { captionOf, describe, tidy } from "./describe.ts"
import type { PageField, PageForm } from "./types.ts"
import { isShown, isVisible } from "./visibility.ts"

/** `buttons`: the page's visible buttons. */
export function readForms(elements: readonly HTMLElement[], buttons: readonly HTMLElement[]): PageForm[] {
  const groups = Map.groupBy(
    elements.filter(isField),
    (field) => (field as HTMLInputElement).form ?? field.closest("form") ?? containerOf(field, buttons),
  )
  return [...groups].slice(0, 30).map(([container, members]): PageForm => {
    const isForm = container instanceof HTMLFormElement
    const fields = members.filter((field) => field === (radiosOf(field).find(isField) ?? field))
    const submitters = submittersOf(container, members, buttons)
    const action = container.getAttribute("action") ?? container.getAttribute("hx-post") ?? ""
    const isSearch = container.matches("[role=search], [method=get i]") || isSearchField(members[0])
    return {
      ...describe(container, submitters[0] ? captionOf(submitters[0]) : "", isForm ? action : ""),
      isVisible: true,
      fields: fields.slice(0, 60).map(readField),
      buttons: submitters.slice(0, 4).map((button) => describe(button, captionOf(button))),
      isQuery: Boolean(isSearch),
    }
  })
}

export function isField(element: HTMLElement): boolean {
  const isEditor = element.isContentEditable && !element.parentElement?.isContentEditable
  if (!isEditor && !element.matches("input, textarea, select")) return false
  if (
    element.matches(
      ":disabled, [readonly], [type=hidden], [type=submit], [type=button], [type=reset], [type=image]",
    )
  )
    return false
  // An editor may take its input through a text area that is folded away.
  if (isVisible(element) && (element.matches("textarea") || isShown(element))) return true
  // These are often hidden behind a label or a widget that is drawn in their place.
  const isReplaced = element.matches("[type=checkbox], [type=radio], [type=file], select")
  const isEdited = element.matches("textarea") && element.parentElement?.querySelector("iframe, .CodeMirror")
  return Boolean(isReplaced || isEdited) && element.parentElement !== null && isShown(element.parentElement)
}

/** For a field outside a form: the nearest ancestor with a labelled button after it, or else the field itself. */
export function containerOf(field: HTMLElement, buttons: readonly HTMLElement[]): HTMLElement {
  if (isSearchField(field)) return field
  const later = buttons.filter((button) => follows(button, field) && isCommand(button))
  let ancestor = field.parentElement
  for (let depth = 0; ancestor && depth < 7 && !ancestor.querySelector("form"); depth++) {
    const container = ancestor
    if (later.some((button) => container.contains(button))) return container
    ancestor = ancestor.parentElement
  }
  return field
}

export function isSearchField(field: HTMLElement | undefined): boolean {
  const words = ["type", "name", "id", "placeholder", "aria-label"].map((name) => field?.getAttribute(name))
  return /search|filter|^q$/im.test(words.join("\n"))
}

export function isCommand(button: HTMLElement): boolean {
  return (
    !button.matches("label, summary, [role=tab], [role=option], [aria-haspopup]") && captionOf(button) !== ""
  )
}

export function follows(element: Element, other: Element): boolean {
  return (other.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING) !== 0
}

/** The buttons that may submit a form, the likeliest first. A dialog may have them outside the form. */
export function submittersOf(
  container: HTMLElement,
  fields: readonly HTMLElement[],
  buttons: readonly HTMLElement[],
): HTMLElement[] {
  const scope = container.closest("dialog, [role=dialog], .modal") ?? container
  const candidates = buttons.filter((button) => {
    const { form } = button as HTMLButtonElement
    return form ? form === container : scope.contains(button)
  })
  const last = fields.at(-1) ?? container
  const rank = (button: HTMLElement): number => {
    const words = `${captionOf(button)} ${button.id} ${button.getAttribute("class")} ${button.getAttribute("name")}`
    return (
      (button.matches("[type=submit]") ? 4 : button.matches("form button:not([type])") ? 2 : 0) +
      (/submit|save|primary|create|confirm/i.test(words) ? 2 : 0) +
      (follows(button, last) ? 2 : 0) +
      (isCommand(button) && button.matches("button, input") ? 1 : 0) -
      (button.matches(":disabled") ? 0.5 : 0) -
      (/cancel|close|delete|remove|reset|back\b|danger/i.test(words) ? 6 : 0)
    )
  }
  return candidates.filter((button) => rank(button) > 1).sort((a, b) => rank(b) - rank(a))
}

export function radiosOf(field: HTMLElement): HTMLInputElement[] {
  if (!(field instanceof HTMLInputElement) || field.type !== "radio") return []
  const all = (field.form ?? document).querySelectorAll<HTMLInputElement>("input[type=radio]")
  return [...all].filter((radio) => radio === field || (radio.name !== "" && radio.name === field.name))
}

export function optionsOf(field: HTMLElement): (HTMLOptionElement | HTMLInputElement)[] {
  const all = field instanceof HTMLSelectElement ? [...field.options] : radiosOf(field)
  return all.filter(({ disabled, value }) => !disabled && value !== "").slice(0, 500)
}

export function labelOf(field: HTMLElement): string {
  const [label] = (field as HTMLInputElement).labels ?? []
  const own = [...(label?.childNodes ?? [])].filter((node) => !node.contains(field))
  return (
    tidy(own.map((node) => node.textContent).join(" ")) ||
    field.getAttribute("aria-label") ||
    (field.previousElementSibling?.matches("label") && field.previousElementSibling.textContent) ||
    field.getAttribute("placeholder") ||
    ""
  )
}

export function optionLabel(option: HTMLOptionElement | HTMLInputElement): string {
  return tidy(option instanceof HTMLOptionElement ? option.label : labelOf(option)) || tidy(option.value)
}

export function currentValue(field: HTMLElement): string {
  if (field.matches("select, [type=radio]")) {
    const chosen = optionsOf(field).find((option) => option.matches(":checked"))
    return chosen ? optionLabel(chosen) : ""
  }
  if (field.matches("[type=checkbox]")) return field.matches(":checked") ? "on" : "off"
  return tidy(field.isContentEditable ? field.innerText : (field as HTMLInputElement).value, 300)
}

export function readField(field: HTMLElement): PageField {
  const attribute = (name: string): string => tidy(field.getAttribute(name))
  const label = field.matches("[type=radio]") ? attribute("name") : labelOf(field)
  return {
    ...describe(field, label),
    type:
      field instanceof HTMLInputElement ? field.type : field.isContentEditable ? "editor" : field.localName,
    value: currentValue(field),
    options: optionsOf(field).map(optionLabel),
    placeholder: attribute("placeholder"),
    autocomplete: `${attribute("autocomplete")} ${attribute("inputmode")}`,
    min: attribute("min"),
    isRequired: field.matches("[required], [aria-required=true]") || /\*\s*$/.test(label),
  }
}
