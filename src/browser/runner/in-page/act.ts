import { pageState } from "./activity.ts"
import { allElements, isVisible } from "./describe.ts"
import { currentValue, optionLabel, optionsOf } from "./forms.ts"

/** Sends the events of a click to an element, even if something covers it. */
export function press(handle: number): void {
  const element = pageState().elements[handle]
  if (!element) return
  const { x, y, width, height } = element.getBoundingClientRect()
  const position = { clientX: x + width / 2, clientY: y + height / 2 }
  const options = { bubbles: true, cancelable: true, composed: true, view: window, detail: 1, ...position }
  const pointer = { ...options, pointerType: "mouse", isPrimary: true }
  element.removeAttribute("target")
  for (const phase of ["over", "down", "up"]) {
    element.dispatchEvent(new PointerEvent(`pointer${phase}`, pointer))
    element.dispatchEvent(new MouseEvent(`mouse${phase}`, options))
  }
  element.dispatchEvent(new MouseEvent("click", options))
}

export function focusOn(handle: number): void {
  pageState().elements[handle]?.focus({ preventScroll: true })
}

/** Gives each field the first of its values that it considers valid, and returns what the fields then hold. */
export async function fill(entries: readonly (readonly [number, readonly string[]])[]): Promise<string[]> {
  const { elements, setTimeout } = pageState()
  const held: string[] = []
  for (const [handle, values] of entries) {
    const field = elements[handle]
    if (field) await enter(field, values)
    // A framework must have seen one change before the next.
    await new Promise<void>((resolve) => setTimeout(resolve, 0))
    held.push(field ? currentValue(field) : "")
  }
  return held
}

export async function enter(field: HTMLElement, values: readonly string[]): Promise<void> {
  const [first = ""] = values
  const option = optionsOf(field).find((one) => optionLabel(one) === first)
  field.focus({ preventScroll: true })
  if (field.matches("[type=checkbox]")) {
    if (currentValue(field) !== first) field.click()
  } else if (field.matches("[type=radio]")) option?.click()
  else if (field.isContentEditable) {
    getSelection()?.selectAllChildren(field)
    document.execCommand("insertText", false, first)
  } else {
    if (option instanceof HTMLOptionElement) option.selected = true
    else if (field.matches("[type=file]")) await attachFile(field as HTMLInputElement)
    else if (!field.matches("select")) typeInto(field as HTMLInputElement, values)
    for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }))
    field.dispatchEvent(new KeyboardEvent("keyup", { bubbles: true }))
  }
  field.blur()
}

export function typeInto(field: HTMLInputElement, values: readonly string[]): void {
  // React ignores a value that was set through the element's own property.
  const setter = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(field), "value")?.set
  const limit = field.maxLength > 0 ? field.maxLength : Number.POSITIVE_INFINITY
  const fitting = values.filter(({ length }) => length <= limit)
  for (const value of [...fitting, values.at(-1)?.slice(0, limit) ?? ""]) {
    setter?.call(field, value.padEnd(field.minLength, "x"))
    if (field.value !== "" && field.validity.valid) return
  }
}

export async function attachFile(field: HTMLInputElement): Promise<void> {
  const canvas = new OffscreenCanvas(64, 64)
  canvas.getContext("2d")?.fillRect(8, 8, 48, 48)
  const transfer = new DataTransfer()
  transfer.items.add(new File([await canvas.convertToBlob()], "square.png", { type: "image/png" }))
  field.files = transfer.files
}

/** Outlines the innermost element with each of these texts, instead of earlier ones, and scrolls to the first. */
export function highlight(texts: readonly string[]): void {
  for (const animation of document.getAnimations()) if (animation.id === "immunity") animation.cancel()
  const all = allElements(document.body ?? document)
  const elements = texts.flatMap(
    (text) =>
      all.findLast((one) => one.textContent?.replace(/\s+/g, " ").includes(text) && isVisible(one)) ?? [],
  )
  const outline = "3px solid #e5484d"
  for (const element of elements)
    element.animate({ outline: [outline, outline] }, { id: "immunity", fill: "both" })
  if (elements[0]) elements[0].scrollIntoView({ block: "center" })
  else scrollTo(0, 0)
}
