// Brings each input at its limit and one above it, and prints the responses, for a test that caps memory and time.
import { inputs } from "./inputs.ts"

const tried = []
for (const { name, max, bring } of inputs)
  if (max !== undefined)
    tried.push({ name, at: (await bring(max)) ?? "accepted", over: await bring(max + 1) })
process.stdout.write(JSON.stringify(tried), () => process.exit())
