/** The service of the set `shared`, which is bundled into one file. Usage: node service.mjs web|worker|migrate */
import { readFileSync } from "node:fs"
import type { Fault } from "./faults.ts"
import { migrate } from "./migrate.ts"
import { serve } from "./web.ts"
import { work } from "./worker.ts"

const { fault } = JSON.parse(readFileSync("release.json", "utf8")) as { readonly fault?: Fault }
const role = process.argv[2]
if (role === "web") serve(fault)
else if (role === "worker") await work(fault)
else if (role === "migrate") await migrate()
else throw new Error(`the argument must be web, worker or migrate, not "${role}"`)
