import { expect, it, onTestFinished, vi } from "vitest"
import type { Rebuilt } from "../../../data/backup/rebuild.ts"
import { printNextStep } from "./recover.ts"

it.for([
  [["--engine", "/old.sock", "--compute", "docker"], undefined, "--engine /old.sock --compute docker"],
  [["--engine", "/old.sock", "--compute", "docker"], "/new.sock", "--compute docker --engine /new.sock"],
  [[], "/new.sock", "--engine /new.sock"],
] as const)("advises the engine that has the restored images: %j, %s", ([computeFlags, engine, flags]) => {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  printNextStep({ manifest: { computeFlags } } as unknown as Rebuilt, "/", engine)
  expect(write).toHaveBeenCalledWith(expect.stringContaining(`--dir / ${flags}\n`))
})
