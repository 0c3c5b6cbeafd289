// What a user sees of a page. The browser's process imports only the types.

export type Device = "desktop" | "phone"

/** In pixels from the top left corner of the document. */
export type Rect = readonly [x: number, y: number, width: number, height: number]

/** Why a user cannot operate a control, even after scrolling. */
export type Obstacle = "hidden" | "disabled" | "unresponsive" | "covered" | "clipped" | "out of reach"

/** Stands for all controls of a screen with the same `id`, and has no obstacle if one of them can be used. */
export type ScreenControl = {
  readonly kind: "link" | "button" | "field"
  /** Unlike `key`, it stays the same when the control is hidden. */
  readonly id: string
  /** The key by which a step names it. */
  readonly key: string
  readonly label: string
  readonly bounds: Rect
  readonly obstacle?: Obstacle | undefined
  /** A form cannot be submitted without it. */
  readonly isRequired?: true | undefined
}

/** A visible text, control or image. */
export type Box = {
  readonly kind: "text" | "control" | "image"
  readonly name: string
  readonly bounds: Rect
  readonly style: string
  readonly isCutOff?: true | undefined
  /** The name of another box that is drawn in the same place. */
  readonly overlaps?: string | undefined
}

/**
 * A menu that no step opens. On a phone, it opens with the button `id`. On a desktop, it holds the control `id`, and
 * opens under the pointer.
 */
export type Menu = { readonly device: Device; readonly id: string }

/** A page at one width. */
export type Screen = {
  readonly device: Device
  /** The menu that was opened first, and the label of what opens it. */
  readonly menu?: { readonly id: string; readonly label: string } | undefined
  readonly width: number
  /** How far the page scrolls sideways. */
  readonly excessWidth: number
  readonly controls: readonly ScreenControl[]
  readonly boxes: readonly Box[]
  readonly hasMoreBoxes?: boolean | undefined
  /** A hash of the page's style sheets and kinds of element, without its text. */
  readonly design: number
  /** The name of a PNG file, which is the hash of its content. */
  readonly picture?: string | undefined
  /** The page's content changed while the picture was taken, so the picture may show either state. */
  readonly isPictureUnsteady?: boolean | undefined
}

/** A control to which a run looks for another way, such as a new menu. */
export type Search = {
  readonly step: number
  readonly device: Device
  readonly menu?: string | undefined
  readonly id: string
}

/** A screen of each release, with the areas to point out. The first mark matters most. */
export type MarkedScreens = Readonly<
  Record<"before" | "after", { readonly screen: Screen; readonly marks: readonly Rect[] }>
>

/** The pixels between two rectangles; negative if they overlap. */
export const gapBetween = (a: Rect, b: Rect): number =>
  Math.max(a[0] - b[0] - b[2], b[0] - a[0] - a[2], a[1] - b[1] - b[3], b[1] - a[1] - a[3])
