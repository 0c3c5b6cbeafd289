import { pageState } from "./activity.ts"
import { allElements, handleOf } from "./describe.ts"
import { currentValue, optionLabel, optionsOf } from "./forms.ts"
import { isVisible } from "./visibility.ts"

/** The element for one of Playwright's actions. A link then opens in the same tab. */
export function elementOf(handle: number): HTMLElement | undefined {
  const element = pageState().elements[handle]
  element?.closest("a[target]")?.removeAttribute("target")
  return element
}

/** The first of the values that a field considers valid. Undefined if it takes no input now. */
export function validValue(handle: number, values: readonly string[]): string | undefined {
  const original = pageState().elements[handle]
  if (!original || !isVisible(original) || original.matches(":disabled, [readonly]")) return undefined
  const field = original.cloneNode()
  if (!(field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement)) return values[0] ?? ""
  const limit = field.maxLength > 0 ? field.maxLength : Number.POSITIVE_INFINITY
  const fitting = values.filter(({ length }) => length <= limit)
  for (const value of [...fitting, values.at(-1)?.slice(0, limit) ?? ""]) {
    field.value = value.padEnd(field.minLength, "x")
    if (field.value !== "" && field.validity.valid) break
  }
  return field.value
}

/** An option of a list, or a radio button of a group. */
export function optionNamed(handle: number, label: string): { handle: number; value: string } | undefined {
  const field = pageState().elements[handle]
  const option = field && optionsOf(field).find((one) => optionLabel(one) === label)
  return option && { handle: handleOf(option), value: option.value }
}

/** Changes a field in whose place a widget is drawn, since each widget takes its input in another way. */
export function setBehindWidget(handle: number, value: string): void {
  const field = pageState().elements[handle] as HTMLInputElement | undefined
  if (field?.matches("[type=checkbox], [type=radio]")) field.click()
  else if (field) {
    field.value = value
    for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }))
  }
}

/** Returns what the field then holds. */
export async function leaveField(handle: number): Promise<string> {
  const { elements, setTimeout } = pageState()
  const field = elements[handle]
  field?.blur()
  // A framework must have seen one change before the next.
  await new Promise<void>((resolve) => setTimeout(resolve, 0))
  return field ? currentValue(field) : ""
}

/** A small PNG image in base64. */
export function sampleImage(): string {
  const canvas = Object.assign(document.createElement("canvas"), { width: 64, height: 64 })
  canvas.getContext("2d")?.fillRect(8, 8, 48, 48)
  return canvas.toDataURL().split(",")[1] ?? ""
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
