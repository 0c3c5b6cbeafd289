import { errorText } from "../../lib/error-text.ts"
import type { Artifacts } from "../../ports/artifacts.ts"
import type { Builder, Built } from "../../ports/builder.ts"
import { type CommandParts, runCommand } from "./command.ts"

/** Builds with a command in the commit's tree; its output folder becomes the artifact. */
export function processBuilder(parts: CommandParts & { readonly artifacts: Artifacts }): Builder {
  return {
    async build(spec, log, signal): Promise<Built> {
      if (spec.image !== undefined)
        return {
          kind: "failed",
          because: `${spec.image} is ${spec.image.includes("@") ? "a container image, but this application runs as a process; set build.dockerfile in immunity.yaml, or start the server with --compute docker or kubernetes" : "an AMI, which requires a server with --compute aws"}`,
        }
      const ran = await runCommand(parts, spec, log, signal)
      if ("failed" in ran) return { kind: "failed", because: ran.failed }
      try {
        return { kind: "built", ...(await parts.artifacts.add(ran.output)) }
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "ENOTDIR")
          return { kind: "failed", because: `the build did not create the folder ${spec.output}` }
        return { kind: "failed", because: errorText(error) }
      }
    },
  }
}
