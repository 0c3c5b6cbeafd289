import { existsSync } from "node:fs"
import { join } from "node:path"
import pixelmatch from "pixelmatch"
import { type PNGWithMetadata as Picture, PNG } from "pngjs"
import { readOutput } from "../../browser/run-browser.ts"
import type { PictureComparison } from "../../core/exploration/appearance.ts"
import { gapBetween, type Rect } from "../../core/exploration/screen.ts"

const [maxBytes, maxPixels] = [12_000_000, 4_000_000]
/** Pictures are compared in squares of this size, of which one counts as changed with this many pixels. */
const [cellSize, minChangedPixels] = [16, 6]
/** The least difference of two colors that counts, where 1 is that of black and white. */
const threshold = 0.04
const [excerptHeight, markWidth, markColor] = [800, 3, Buffer.from([229, 72, 77, 255])]

/** The file of a picture, from the first folder that has it. Its name and content come from the confined browser. */
export async function readPicture(folders: readonly string[], name = ""): Promise<Buffer | undefined> {
  const path = /^[\da-f]{32}\.png$/.test(name) && folders.map((folder) => join(folder, name)).find(existsSync)
  return path ? readOutput(path, maxBytes).catch(() => undefined) : undefined
}

function decode(file: Buffer | undefined): Picture | undefined {
  try {
    // The header has the width, the height and the interlacing, with which the library would inflate without a limit.
    const isPlain = file && file.readUInt32BE(16) * file.readUInt32BE(20) <= maxPixels && file[28] === 0
    return isPlain ? PNG.sync.read(file, { checkCRC: false }) : undefined
  } catch {
    return undefined
  }
}

/** The areas in which the releases differ, without any that touches a difference between two runs of one release. */
export async function changedAreas(
  folders: readonly string[],
  { pictures, within, ignored }: Omit<PictureComparison, "key">,
): Promise<readonly Rect[]> {
  const decoded = new Map<string | undefined, Picture | undefined>()
  for (const name of new Set(pictures.flat())) decoded.set(name, decode(await readPicture(folders, name)))
  const cellsBetween = (one: string | undefined, other: string | undefined): readonly Rect[] => {
    const [a, b] = [decoded.get(one), decoded.get(other)]
    return a && b && a !== b && a.width === b.width ? changedCells(a, b) : []
  }
  const varying = merged(
    pictures.flatMap(([first, ...others]) => others.flatMap((other) => cellsBetween(first, other))),
  )
  const cells = cellsBetween(pictures[0][0], pictures[1][0]).filter(
    (cell) =>
      (within.length === 0 || within.some((area) => touches(area, cell))) &&
      !ignored.some((area) => touches(area, cell)),
  )
  return merged(cells).filter((area) => !varying.some((other) => touches(area, other, cellSize)))
}

function changedCells(a: Picture, b: Picture): readonly Rect[] {
  const [width, height] = [a.width, Math.min(a.height, b.height)]
  const changed = new Uint8Array(width * height * 4)
  const pixelsOf = ({ data }: Picture): Uint8Array => data.subarray(0, changed.length)
  if (pixelmatch(pixelsOf(a), pixelsOf(b), changed, width, height, { threshold, diffMask: true }) === 0)
    return []
  const columns = Math.ceil(width / cellSize)
  const counts = new Map<number, number>()
  for (let pixel = 0; pixel < width * height; pixel++) {
    if (changed[pixel * 4 + 3] === 0) continue
    const cell = Math.floor(pixel / width / cellSize) * columns + Math.floor((pixel % width) / cellSize)
    counts.set(cell, (counts.get(cell) ?? 0) + 1)
  }
  return [...counts]
    .filter(([, count]) => count >= minChangedPixels)
    .map(([cell]) => [(cell % columns) * cellSize, Math.floor(cell / columns) * cellSize, cellSize, cellSize])
}

const touches = (a: Rect, b: Rect, gap = -1): boolean => gapBetween(a, b) <= gap

/** Joins neighboring cells into rectangles. */
function merged(cells: readonly Rect[]): readonly Rect[] {
  let areas: readonly Rect[] = []
  for (const cell of cells) {
    const near = [cell, ...areas.filter((area) => touches(area, cell, cellSize))]
    const [x, y] = [Math.min(...near.map((one) => one[0])), Math.min(...near.map((one) => one[1]))]
    const [right, bottom] = [
      Math.max(...near.map((one) => one[0] + one[2])),
      Math.max(...near.map((one) => one[1] + one[3])),
    ]
    areas = [...areas.filter((area) => !near.includes(area)), [x, y, right - x, bottom - y]]
  }
  return areas
}

/** One window's height of a picture, around `focus`, with a frame around each mark. One beyond a side is drawn at that side. */
export function markedExcerpt(
  file: Buffer | undefined,
  marks: readonly Rect[],
  focus: Rect | undefined,
): Buffer | undefined {
  const picture = decode(file)
  if (!picture) return undefined
  const clamp = (value: number, min: number, max: number): number =>
    Math.max(min, Math.min(Math.round(value), max))
  const [width, height] = [picture.width, Math.min(excerptHeight, picture.height)]
  const start = clamp((focus?.[1] ?? 0) - height / 2, 0, picture.height - height)
  const excerpt = new PNG({ width, height })
  picture.data.copy(excerpt.data, 0, start * width * 4)
  const paint = (y: number, from: number, to: number): void =>
    void excerpt.data.fill(markColor, (y * width + from) * 4, (y * width + to) * 4)
  const margin = 2 * markWidth
  for (const [x, y, ownWidth, ownHeight] of marks) {
    const [left, right] = [clamp(x - margin, 0, width - margin), clamp(x + ownWidth + margin, margin, width)]
    const [top, bottom] = [
      clamp(y - start - margin, 0, height),
      clamp(y - start + ownHeight + margin, 0, height),
    ]
    for (let row = top; row < bottom; row++) {
      paint(row, left, row < top + markWidth || row >= bottom - markWidth ? right : left + markWidth)
      paint(row, right - markWidth, right)
    }
  }
  return PNG.sync.write(excerpt, { filterType: 1, deflateLevel: 6, deflateStrategy: 0 })
}
