import type { Obstacle } from "../../../core/exploration/screen.ts"
import type { Tab } from "./tab.ts"
import type { Entry } from "./values.ts"
import { wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"

/** `gone`: the page has replaced the control, or never held still. */
export type ClickResult = "clicked" | "gone" | Obstacle

const [reactionMs, messageMs] = [300, 10_000]
const maxDismissals = 3

/** Clicks a control as it is, with the mouse. */
export async function click(tab: Tab, handle: number): Promise<ClickResult> {
  const aim = await tab.call("aimAt", handle)
  if (!aim || aim.obstacle) return aim?.obstacle ?? "gone"
  const { position } = aim
  return (await tab.act(aim.handle, (element) => element.click({ position, noWaitAfter: true })))
    ? "clicked"
    : "gone"
}

/** Clicks a control, and first closes whatever covers it. */
export async function press(tab: Tab, handle: number): Promise<ClickResult> {
  const result = await click(tab, handle)
  if (result !== "covered" && result !== "unresponsive") return result
  return (await uncover(tab, handle)) ? click(tab, handle) : result
}

/** Moves the pointer to the area around a hidden control, and returns the label of that area. */
export async function hoverNear(tab: Tab, handle: number): Promise<string | undefined> {
  const area = await tab.call("hoverAreaOf", handle)
  const aim = area && (await tab.call("aimAt", area.handle))
  if (!aim || aim.obstacle) return undefined
  await tab.act(aim.handle, (element) => element.hover({ position: aim.position }))
  await tab.settle(reactionMs)
  return area.label
}

/** Tries what a user would with a picker, banner or dialog that is in the way. Returns whether the control is free. */
export async function uncover(tab: Tab, handle: number): Promise<boolean> {
  const isFreeAfter = async (attempt: Promise<unknown>): Promise<boolean> => {
    await attempt
    await tab.settle(reactionMs)
    return (await tab.call("obstacleTo", handle)) === undefined
  }
  const spot = await tab.call("blankSpotNear", handle)
  if (await isFreeAfter(spot ? tab.clickAt(spot) : tab.movePointerAway())) return true
  const dismissals = ((await tab.call("openersOf", handle)) ?? []).filter(
    (button) => button.isOnCover && hints.acknowledge.test(wordsOf({ ...button, address: "" })),
  )
  for (const button of dismissals.slice(0, maxDismissals))
    if (await isFreeAfter(click(tab, button.handle))) return true
  // A message may disappear after a timeout.
  return (await isFreeAfter(tab.settle(messageMs))) || isFreeAfter(tab.pressEscape())
}

/** Enters a value, and returns what the field then holds. */
export async function enter(tab: Tab, { field, values }: Entry): Promise<string> {
  const { handle, type } = field
  const [first = ""] = values
  const toggle = async (box: number): Promise<void> => {
    if ((await click(tab, box)) !== "clicked") await tab.call("setBehindWidget", box, "")
  }
  if (type === "checkbox") {
    if ((await tab.call("leaveField", handle)) !== first) await toggle(handle)
  } else if (type === "radio" || type === "select") {
    const option = await tab.call("optionNamed", handle, first)
    if (option && type === "radio") await toggle(option.handle)
    else if (option)
      await tab.act(handle, (list) => list.selectOption({ value: option.value }, { force: true }))
  } else if (type === "file") {
    const buffer = Buffer.from((await tab.call("sampleImage")) ?? "", "base64")
    await tab.act(handle, (input) => input.setInputFiles({ name: first, mimeType: "image/png", buffer }))
  } else {
    // An earlier choice may have hidden or disabled the field, for which Playwright would wait.
    const value = await tab.call("validValue", handle, values)
    if (value !== undefined && (await tab.act(handle, (input) => input.fill(value)))) await tab.releaseKey()
    else if (!field.isVisible) await tab.call("setBehindWidget", handle, first)
  }
  return (await tab.call("leaveField", handle)) ?? ""
}
