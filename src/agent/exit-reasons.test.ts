import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, expect, it } from "vitest"
import type { RunningInstance } from "../ports/compute.ts"
import { testFolder } from "../testing/folders.ts"
import { ExitReasons } from "./exit-reasons.ts"
import { SecretMask } from "./secret-mask.ts"

let dir: string
beforeEach(() => {
  dir = testFolder()
  mkdirSync(join(dir, "logs"))
})

const ended = (id: string, code: number) =>
  ({
    id,
    state: "ended",
    exit: { code, signal: undefined, because: `exited with code ${code}` },
  }) as unknown as RunningInstance

it("reports an exit with the log line that explains it", async () => {
  writeFileSync(
    join(dir, "logs", "papi-1.log"),
    "listening\nError: no database at db:5432\n    at connect (db.js:3)\n\nNode.js v24.21.0\n",
  )
  const reasons = new ExitReasons(dir, { maskOf: async () => new SecretMask([]) })
  const [crashed, silent, done] = [ended("papi-1", 3), ended("papi-2", 3), ended("papi-3", 0)]
  await reasons.readLogs([crashed, silent, done])
  expect(reasons.of(crashed)).toBe("exited with code 3: Error: no database at db:5432")
  expect(reasons.of(silent)).toBeUndefined()
  expect(reasons.of(done)).toBeUndefined()
  await reasons.readLogs([])
  expect(reasons.of(crashed)).toBeUndefined()
})
