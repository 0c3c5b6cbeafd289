import type { Device, Menu, Screen, ScreenControl, Search } from "../../../core/exploration/screen.ts"
import type { Site } from "../protocol.ts"
import { click, hoverNear, uncover } from "./input.ts"
import { belongsTo } from "./site.ts"
import { type Tab, viewports } from "./tab.ts"
import { controlsIn, keyOf, type View, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"

type Handled = ScreenControl & { readonly handle: number }

export type Visit = {
  readonly tab: Tab
  readonly view: View
  /** Loading its address again gives the same page. */
  readonly isReloadable: boolean
  /** Undefined in a recording, which chooses them. */
  readonly menus: readonly Menu[] | undefined
  readonly searches: readonly Search[]
}

/** The longest timer that is waited for after a change of width, and after a click. */
const [resizeTimerMs, clickTimerMs] = [100, 500]
/** For each device: in a run, and on one page. */
const [maxMenus, maxMenusOfPage] = [8, 3]
const [maxOpeners, maxBoxes] = [12, 400]

const isHarmless = (words: string): boolean => !hints.destroy.test(words) && !hints.signOut.test(words)

/** Looks at pages on a desktop and on a phone. */
export class Screens {
  /** The searches that have found another way to their control. */
  readonly found: Search[] = []
  readonly #site: Site
  /** The controls for which a menu has been tried, and the number of attempts. */
  readonly #tried = new Set<string>()
  readonly #attempts = { desktop: 0, phone: 0 }

  constructor(site: Site) {
    this.#site = site
  }

  /** Leaves the tab at a desktop's width, but the page may have closed a menu meanwhile. */
  async inspect(visit: Visit): Promise<readonly Screen[]> {
    const { tab } = visit
    const screens: Screen[] = []
    let onDesktop: readonly Handled[] = []
    let isDisturbed = false
    await tab.call("holdTimersAbove", clickTimerMs)
    for (const device of ["desktop", "phone"] as const) {
      await this.#prepare(tab, device)
      const controls = await this.#controls(visit)
      if (device === "desktop") onDesktop = controls
      screens.push(await this.#capture(tab, device, controls))
      const ids = visit.menus
        ? visit.menus.filter((menu) => menu.device === device).map(({ id }) => id)
        : await this.#chooseMenus(visit, device, controls, onDesktop)
      for (const id of ids) {
        if (isDisturbed) {
          await this.#reload(visit)
          await tab.call("holdTimersAbove", clickTimerMs)
        }
        isDisturbed = device === "phone"
        const label = await this.#open(visit, { device, id })
        const opened = label === undefined ? [] : await this.#controls(visit)
        const reveals = opened.some((one) => !one.obstacle && !isUsableIn(controls, one.id))
        if (label !== undefined && (visit.menus || reveals))
          screens.push({ ...(await this.#capture(tab, device, opened)), menu: { id, label } })
        await tab.movePointerAway()
      }
    }
    await tab.call("holdTimersAbove", null)
    for (const searches of Map.groupBy(visit.searches, ({ device, menu }) => `${device} ${menu}`).values())
      await this.#search(visit, searches)
    await tab.resize("desktop")
    if (isDisturbed || visit.searches.length > 0) await this.#reload(visit)
    await tab.settle(resizeTimerMs)
    return screens
  }

  async #prepare(tab: Tab, device: Device): Promise<void> {
    const changes = [await tab.movePointerAway(), await tab.resize(device), await tab.call("scrollToStart")]
    if (changes.includes(true)) await tab.settle(resizeTimerMs)
  }

  async #reload({ tab, view, isReloadable }: Visit): Promise<void> {
    if (!isReloadable) return
    await tab.load(view.url)
    await tab.settle(resizeTimerMs)
  }

  async #controls({ tab, view }: Visit): Promise<readonly Handled[]> {
    const keys = new Map(controlsIn(view).map(({ handle, control }) => [handle, control.key]))
    const required = view.forms
      .filter(({ isQuery }) => !isQuery)
      .flatMap(({ buttons, fields }) => [...buttons.slice(0, 1), ...fields.filter((one) => one.isRequired)])
    const all = ((await tab.call("readControls")) ?? [])
      .filter(({ kind, url }) => kind !== "link" || belongsTo(this.#site, url))
      .map((control): Handled => {
        const { kind, handle, label, name, bounds, obstacle } = control
        const id = keyOf(this.#site, kind, control)
        const isRequired = required.some((one) => one.handle === handle) || undefined
        return {
          kind,
          id,
          key: keys.get(handle) ?? id,
          handle,
          label: label || name,
          bounds,
          obstacle,
          isRequired,
        }
      })
    return [...Map.groupBy(all, ({ id }) => id).values()].flatMap(
      (alike) =>
        alike.find((one) => !one.obstacle) ??
        alike.find((one) => one.obstacle !== "hidden") ??
        alike.slice(0, 1),
    )
  }

  async #capture(tab: Tab, device: Device, controls: readonly Handled[]): Promise<Screen> {
    const changes = await tab.call("countContentChanges")
    const {
      height = 0,
      excessWidth = 0,
      boxes = [],
      design = 0,
    } = (await tab.call("readScreen", maxBoxes)) ?? {}
    return {
      ...{ device, width: viewports[device].width, excessWidth, boxes, design },
      controls: controls.map(({ handle: _, ...control }) => control),
      hasMoreBoxes: boxes.length === maxBoxes,
      picture: await tab.picture(height),
      isPictureUnsteady: changes !== (await tab.call("countContentChanges")),
    }
  }

  /** On a desktop, one hidden link of each area. On a phone, the buttons that a desktop does not show. */
  async #chooseMenus(
    { tab, isReloadable }: Visit,
    device: Device,
    controls: readonly Handled[],
    onDesktop: readonly Handled[],
  ): Promise<readonly string[]> {
    const limit = isReloadable ? Math.min(maxMenusOfPage, maxMenus - this.#attempts[device]) : 0
    const untried = (one: Handled): boolean => !this.#tried.has(`${device} ${one.id}`)
    const concealed = controls.filter(
      (one) =>
        one.obstacle &&
        untried(one) &&
        (device === "phone" ? isUsableIn(onDesktop, one.id) : one.kind === "link"),
    )
    const chosen = new Map<number, Handled>()
    if (limit === 0) return []
    if (device === "desktop")
      for (const link of concealed.slice(0, 30)) {
        const area = await tab.call("hoverAreaOf", link.handle)
        if (area) chosen.set(area.handle, link)
      }
    else
      for (const one of controls) {
        const isToggle = one.kind === "button" && !one.obstacle && !isUsableIn(onDesktop, one.id)
        if (isToggle && (untried(one) || concealed.length > 1) && isHarmless(one.id.toLowerCase()))
          chosen.set(one.handle, one)
      }
    const menus = [...chosen.values()].slice(0, limit)
    for (const { id } of [...concealed, ...menus]) this.#tried.add(`${device} ${id}`)
    this.#attempts[device] += menus.length
    return menus.map(({ id }) => id)
  }

  /** Returns the label of what opens the menu, unless the page lacks that. */
  async #open(visit: Visit, { device, id }: Menu): Promise<string | undefined> {
    const { tab } = visit
    const control = (await this.#controls(visit)).find((one) => one.id === id)
    if (!control || device === "desktop") return control && hoverNear(tab, control.handle)
    return (await this.#probe(tab, control.handle)) ? control.label : undefined
  }

  #probe(tab: Tab, handle: number): Promise<boolean> {
    return tab.withoutWrites(async () => {
      const result = await click(tab, handle)
      await tab.settle(clickTimerMs)
      return result === "clicked"
    })
  }

  /** Tries the pointer, and then the buttons around the controls of one screen, until all of them could be used. */
  async #search(visit: Visit, searches: readonly Search[]): Promise<void> {
    const { tab } = visit
    const [{ device, menu }] = searches as readonly [Search]
    const restart = async (): Promise<void> => {
      await this.#prepare(tab, device)
      // A page may choose its layout only while it loads.
      await this.#reload(visit)
      if (menu !== undefined) await this.#open(visit, { device, id: menu })
    }
    const remaining = async (): Promise<readonly Handled[]> => {
      const controls = await this.#controls(visit)
      return searches.flatMap((search) => {
        const control = controls.find(({ id }) => id === search.id)
        const standsIn = (one: Handled): boolean =>
          one === control || (one.label !== "" && one.label === control?.label)
        if (controls.some((one) => !one.obstacle && standsIn(one))) this.found.push(search)
        return control && !this.found.includes(search) ? [control] : []
      })
    }
    await restart()
    const obstructed = await remaining()
    // A control that the page lacks when it loads at this width was removed, which is no finding.
    this.found.push(...searches.filter(({ id }) => !obstructed.some((control) => control.id === id)))
    for (const { handle, obstacle } of obstructed.slice(0, maxMenusOfPage)) {
      await (obstacle === "covered" ? uncover(tab, handle) : hoverNear(tab, handle))
      if ((await remaining()).length === 0) return
    }
    const pressed = new Set<string>()
    for (let attempt = 0; attempt < maxOpeners; attempt++) {
      const controls = await remaining()
      const control = controls[attempt % controls.length]
      if (!control) return
      const opener = (await tab.call("openersOf", control.handle))?.find(
        (one) => !pressed.has(`${one.place} ${one.label}`) && isHarmless(wordsOf({ ...one, address: "" })),
      )
      if (!opener) await restart()
      else if (opener.isOnCover) await click(tab, opener.handle).then(() => tab.settle(clickTimerMs))
      else await this.#probe(tab, opener.handle)
      if (opener) pressed.add(`${opener.place} ${opener.label}`)
    }
    await remaining()
  }
}

const isUsableIn = (controls: readonly ScreenControl[], id: string): boolean =>
  controls.some((one) => one.id === id && !one.obstacle)
