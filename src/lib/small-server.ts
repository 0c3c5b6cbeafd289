import { setFlagsFromString } from "node:v8"
import { freeMemory, megabyte } from "./free-memory.ts"

const smallServer = 1_536 * megabyte

/** Whether instances need memory more than Immunity needs speed. A pod's limit is its own, so nothing would gain there. */
export const savesMemory = (): boolean =>
  maySaveMemory() &&
  process.env.KUBERNETES_SERVICE_HOST === undefined &&
  (freeMemory()?.total ?? smallServer) < smallServer

export function saveMemoryOnSmallServer(): void {
  if (!savesMemory()) return
  setFlagsFromString("--optimize-for-size")
  setFlagsFromString("--heap-growing-percent=10")
}

/** False if the operator has turned off the precautions for a server with little memory. */
export const maySaveMemory = (): boolean => process.env.IMMUNITY_SAVE_MEMORY !== "off"
