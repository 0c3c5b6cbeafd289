import { spawn } from "node:child_process"
import { once } from "node:events"
import { expect, it } from "vitest"
import { exit } from "../../src/lib/exit.ts"

// These tools have options and reports of their own. This suite makes their defaults a part of `test:all`.
it.for(["sim", "sim:enumerate", "sim:mutants", "faults", "conformance:router", "fuzz:router"])(
  "npm run %s finds no problem",
  async (script, { skip }) => {
    const [code] = await once(
      spawn("npm", ["run", script], { stdio: ["ignore", "inherit", "inherit"] }),
      "exit",
    )
    skip(code === exit.skipped, "a program that it needs is missing")
    expect(code).toBe(0)
  },
)
