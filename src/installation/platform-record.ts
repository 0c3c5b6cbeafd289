import { rmSync } from "node:fs"
import { join } from "node:path"
import { readJson, replaceFileSync } from "../lib/atomic-file.ts"
import type { ComputeChoice } from "./compute-choice.ts"
import { keyIn } from "./folders.ts"

/** A choice whose instances run on a platform with permissions and resources of its own. */
export type PlatformChoice = Extract<ComputeChoice, { readonly kind: "aws" | "kubernetes" }>

export const isPlatform = (choice: ComputeChoice): choice is PlatformChoice =>
  choice.kind === "aws" || choice.kind === "kubernetes"

const fileIn = (agentDir: string): string => join(agentDir, "platform.json")

/** Records the platform that an agent starts with, so that `immunity doctor` needs no flags. */
export function recordPlatform(agentDir: string, choice: ComputeChoice): void {
  if (!isPlatform(choice)) {
    rmSync(fileIn(agentDir), { force: true })
    return
  }
  const complete = choice.kind === "aws" ? { ...choice, owner: choice.owner ?? keyIn(agentDir) } : choice
  replaceFileSync(fileIn(agentDir), JSON.stringify(complete))
}

/** Undefined if no agent has run in this folder, or if the last one used no platform. */
export const recordedPlatform = async (agentDir: string): Promise<PlatformChoice | undefined> =>
  (await readJson(fileIn(agentDir))) as PlatformChoice | undefined
