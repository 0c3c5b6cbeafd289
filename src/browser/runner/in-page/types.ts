import type { Obstacle, Screen, ScreenControl } from "../../../core/exploration/screen.ts"

/** `handle` names the element until the page is left. */
export type PageElement = {
  readonly handle: number
  readonly label: string
  readonly name: string
  readonly url: string
  readonly classes: string
  readonly place: string
  readonly entry: string
  readonly isVisible: boolean
  /** It declares that it opens a menu, a panel or a dialog. */
  readonly isToggle: boolean
}

export type PageField = PageElement & {
  /** The type of an input, or `textarea`, `select` or `editor`. */
  readonly type: string
  /** The label of the chosen option, or "on" and "off" for a checkbox. */
  readonly value: string
  readonly options: readonly string[]
  readonly placeholder: string
  readonly autocomplete: string
  readonly min: string
  readonly isRequired: boolean
}

/** A form element, or fields that share a button. `buttons` has the likeliest to submit it first. */
export type PageForm = PageElement & {
  readonly fields: readonly PageField[]
  readonly buttons: readonly PageElement[]
  readonly isQuery: boolean
}

export type PageContent = {
  readonly url: string
  readonly title: string
  readonly text: readonly string[]
  readonly markers: readonly string[]
  readonly hasElements: boolean
  readonly links: readonly PageElement[]
  readonly buttons: readonly PageElement[]
  readonly forms: readonly PageForm[]
  /** Rises with every change of the document. */
  readonly changes: number
}

export type Point = { readonly x: number; readonly y: number }

/** Where to click, from the corner of the element `handle`; or else what is in the way. */
export type Aim =
  | { readonly obstacle?: undefined; readonly handle: number; readonly position: Point }
  | { readonly obstacle: Obstacle; readonly cover?: number }

export type PageControl = Pick<PageElement, "handle" | "url" | "name" | "label" | "classes"> &
  Pick<ScreenControl, "kind" | "bounds" | "obstacle">

export type PageScreen = Pick<Screen, "excessWidth" | "boxes" | "design"> & { readonly height: number }

export type Layout = Pick<
  CSSStyleDeclaration,
  "position" | "transform" | "display" | "overflow" | "overflowX" | "overflowY"
>

export type PageState = {
  readonly setTimeout: (handler: () => void, delay: number) => void
  /** The delays of the pending timers. */
  readonly timers: Map<number, number>
  /** Elements that have a listener for clicks. */
  readonly clickable: WeakSet<EventTarget>
  /** Elements that have a listener for the mouse wheel. */
  readonly wheeled: WeakSet<EventTarget>
  /** By handle, and the reverse. */
  readonly elements: HTMLElement[]
  readonly handles: Map<HTMLElement, number>
  readonly layouts: Map<HTMLElement, Layout>
  readonly sheetHashes: WeakMap<CSSStyleSheet, number>
  /** The first marker of each element that the present reading has looked at; empty for a large one. */
  readonly entries: Map<Element, string | undefined>
  changes: number
  holdsTimersAbove?: number | null
  changesAtReading?: number
  contentChanges: number
  /** The frames in a row in which something has changed. */
  movingFrames: number
  leavingAt: number
}
