// Reads a request as one line of JSON, and prints the observation. The input stays open while the parent lives.

import { once } from "node:events"
import { createInterface } from "node:readline"
import { toolPath } from "../../../installation/folders.ts"
import { localProviders } from "../../../installation/local-providers.ts"
import { removeFolder } from "../../demo/leftovers.ts"
import type { RunRequest } from "./observation.ts"
import { observe } from "./observe.ts"
import { TrialInstances } from "./trial-instances.ts"

const input = createInterface({ input: process.stdin })
const [line] = await once(input, "line")
const request = JSON.parse(line) as RunRequest
const { compute } = localProviders({
  dir: request.dir,
  path: toolPath(),
  socket: request.engine,
  isOffline: request.isOffline,
})

let isAbandoned = false
const abandon = async (): Promise<void> => {
  isAbandoned = true
  await new TrialInstances(compute, request).removeAll(0).catch(() => undefined)
  removeFolder(request.dir)
  process.exit(1)
}
input.once("close", abandon)

const observation = await observe(compute, request)
// Removing the instances also ends the observation, which must not exit before the folder is gone.
if (!isAbandoned) process.stdout.write(JSON.stringify(observation), () => process.exit(0))
