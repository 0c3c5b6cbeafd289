import { createHash } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { PNG } from "pngjs"
import { expect, it } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"
import { changedAreas, markedExcerpt, readPicture } from "./pictures.ts"

const dir = sharedFolder()

/** A white picture with a bar of this shade of gray at each of these heights. */
function picture(bars: Record<number, number>): string {
  const image = new PNG({ width: 64, height: 320 })
  image.data.fill(255)
  for (const [y, shade] of Object.entries(bars))
    image.data.fill(Buffer.from([shade, shade, shade, 255]), Number(y) * 256, (Number(y) + 16) * 256)
  const name = `${createHash("md5").update(image.data).digest("hex")}.png`
  writeFileSync(join(dir, name), PNG.sync.write(image))
  return name
}

it("finds the area that differs, without one that varies between runs of the previous release", async () => {
  const pictures = [[picture({ 0: 0 }), picture({ 0: 100 })], [picture({ 0: 200, 160: 0 })]] as const
  expect(await changedAreas([dir], { pictures, within: [], ignored: [] })).toEqual([[0, 160, 64, 16]])
  expect(await changedAreas([dir], { pictures, within: [], ignored: [[0, 150, 64, 40]] })).toEqual([])
})

it("reads no other file, and decodes no picture that is damaged or too large", async () => {
  writeFileSync(join(dir, "token"), "secret")
  expect(await readPicture([dir], "token")).toBeUndefined()
  const file = (await readPicture([dir], picture({}))) as Buffer
  expect(markedExcerpt(file, [[-500, -500, 9_000, 9_000]], undefined)).toBeDefined()
  expect(markedExcerpt(file.subarray(0, 40), [], undefined)).toBeUndefined()
  file.writeUInt32BE(1_000_000, 20)
  expect(markedExcerpt(file, [], undefined)).toBeUndefined()
})
