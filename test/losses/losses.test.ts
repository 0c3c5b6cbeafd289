// From generated versions of immunity.yaml through the core to the records that instances see, and to the routes.
import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import {
  changedKeys,
  type Edit,
  edited,
  edits,
  harmlessEdits,
  keyPaths,
  plainFile,
  policyOf,
  usualFile,
} from "./files.ts"
import { Story } from "./story.ts"

const numRuns = Number(process.env.IMMUNITY_TEST_RUNS ?? 120)

const editsOf = (kinds: object, minLength: number, maxLength: number): fc.Arbitrary<readonly Edit[]> =>
  fc.array(
    fc.record({
      kind: fc.constantFrom(...(Object.keys(kinds) as Edit["kind"][])),
      a: fc.nat(5),
      b: fc.nat(keyPaths.length - 1),
    }),
    { minLength, maxLength },
  )

const commit = fc.record({
  edits: editsOf(edits, 1, 3),
  hotfix: fc.nat(5).map((n) => n === 5),
  whileHalted: fc.constantFrom("accept", "accept", "rotate", "roll back", "push again"),
  afterwards: fc.constantFrom("nothing", "roll back", "rotate"),
})

describe("generated commits", () => {
  it("keep every record and every password, or are halted and name the loss", async () => {
    await fc.assert(
      fc.property(
        editsOf(edits, 0, 5),
        fc.array(commit, { minLength: 1, maxLength: 3 }),
        (first, commits) => {
          let file = edited(usualFile, first)
          const story = new Story(file)
          fc.pre(story.isDeployed)
          for (const { edits, hotfix, whileHalted, afterwards } of commits) {
            story.world.write()
            file = edited(file, edits)
            story.push(file, hotfix)
            if (story.isHalted && whileHalted === "push again") continue
            if (story.isHalted && whileHalted === "rotate") story.rotate()
            if (story.isHalted && whileHalted === "roll back" && story.rollBack()) continue
            story.followAdvice()
            story.world.write()
            if (story.isDeployed && afterwards === "roll back") story.rollBack()
            if (story.isDeployed && afterwards === "rotate") story.rotate()
          }
        },
      ),
      { numRuns },
    )
  })

  it("do so for the example of each key, when it is added and when it is removed", () => {
    const versions = keyPaths.map((_, b) => edited(plainFile, [{ kind: "anyKey", a: 0, b }]))
    const changed = versions.filter((file) => changedKeys(plainFile, file).length > 0)
    expect(changed.length).toBeGreaterThan(0.9 * keyPaths.length)
    const returned = changed.filter((file) => {
      const story = new Story(plainFile)
      return [file, plainFile].every((next) => {
        story.world.write()
        story.push(next)
        story.followAdvice()
        return story.isDeployed
      })
    })
    // The others wait for something that this world lacks, such as a check of the repository's host.
    expect(returned.length).toBeGreaterThan(0.85 * changed.length)
  })

  it("lose nothing if they rename one thing, and the operator follows the advice", async () => {
    const { renameFolder, renameService, renameRegion } = edits
    await fc.assert(
      fc.property(fc.noBias(editsOf({ renameFolder, renameService, renameRegion }, 1, 1)), (rename) => {
        const file = edited(usualFile, rename)
        const story = new Story(usualFile)
        // A folder cannot move into itself.
        fc.pre(!policyOf(file).run.data?.includes("data/files"))
        for (const next of [file, file, usualFile]) {
          story.world.write()
          story.push(next)
          story.followAdvice()
          expect(story.accepted.filter((entry) => entry.startsWith("lose "))).toEqual([])
          expect(story.isDeployed, story.world.status()).toBe(true)
        }
      }),
      { numRuns: numRuns / 6 },
    )
  })

  it("are halted if the instances would run on a server without the data", () => {
    for (const b of [1, 3]) {
      const story = new Story(plainFile)
      story.world.write()
      story.push(edited(plainFile, [{ kind: "servers", a: 1, b }]))
      expect(story.world.followAdvice()).toEqual(["lose folder data"])
    }
  })

  it("are not halted if they only add, reorder or resize", async () => {
    await fc.assert(
      fc.property(editsOf(edits, 0, 5), editsOf(harmlessEdits, 1, 4), (first, harmless) => {
        const file = edited(usualFile, first)
        const story = new Story(file)
        fc.pre(story.isDeployed)
        story.world.write()
        story.push(edited(file, harmless))
        expect(story.isHalted, story.world.status()).toBe(false)
      }),
      { numRuns: numRuns / 3 },
    )
  })

  it("are not halted for a folder that is empty", async () => {
    const { renameFolder, removeFolder, toggleFolder, toggleVolume, moveVolume, addFile } = edits
    const ofFolders = { renameFolder, removeFolder, toggleFolder, toggleVolume, moveVolume, addFile }
    await fc.assert(
      fc.property(editsOf(ofFolders, 0, 3), editsOf(ofFolders, 1, 3), (first, second) => {
        const file = edited(usualFile, first)
        const story = new Story(file)
        story.push(edited(file, second))
        expect(story.isDeployed, story.world.status()).toBe(true)
      }),
      { numRuns: numRuns / 6 },
    )
  })
})
