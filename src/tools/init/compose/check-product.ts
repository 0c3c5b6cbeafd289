import { resolve } from "node:path"
import type { Policy } from "../../../core/model/policy.ts"
import type { InitOptions, Report } from "../description.ts"
import { readDockerfile } from "../dockerfiles.ts"
import { productionValues } from "../production-env.ts"
import type { Project } from "../project.ts"
import { isApi, triedWith } from "../trial/choice.ts"
import type { OwnAddress } from "../variables/own-address.ts"
import type { Verdict } from "../verdict.ts"
import { configurationOf, linesOf, needsOf } from "./configuration.ts"
import { secretGenerator } from "./draft.ts"
import { judgeProduct } from "./judge-product.ts"
import { ProductTrials } from "./product-trials.ts"
import { servicesIn } from "./services.ts"
import { containersOf } from "./slots.ts"
import { keysLacking } from "./values.ts"

type File = {
  readonly policy: Policy
  readonly warnings: readonly string[]
  /** Its Compose files. */
  readonly files: readonly string[]
  readonly project: Project
  readonly address: OwnAddress
  readonly engine: string | undefined
}

/** Tries a file with `compose` as it is. What production.env lacks gets a stand-in, and is listed. */
export async function checkProduct(
  { policy, warnings, files, project, address, engine }: File,
  options: InitOptions,
): Promise<Report> {
  const { app } = policy
  const built = containersOf(policy).flatMap(({ name, build }) =>
    build ? [[name, readDockerfile(project, build.dockerfile, build)] as const] : [],
  )
  const services = servicesIn(project, files, new Map(built))
  const given = productionValues()
  const entry = policy.run.compose?.routes.at(-1)?.service
  const configuration = configurationOf(
    { project, services, policy },
    { entry },
    { address, given, generate: secretGenerator() },
  )
  const { values } = configuration
  const verdict: Verdict =
    engine === undefined
      ? { kind: "untried", because: "no Docker socket was found" }
      : await triedWith(
          (untried) => untried,
          async () => {
            await using trials = new ProductTrials(
              { app, project, engine, folder: resolve(policy.build.root ?? ".") },
              options,
            )
            const run = await trials.run(policy, values, address.origin, false)
            const isConditional = run.standIns.length > 0 || keysLacking(values, given).length > 0
            return judgeProduct(run, {
              project,
              services,
              policy,
              warnings,
              values,
              isConditional,
              isApi: await isApi(run.front, options),
            })
          },
        )
  return {
    app,
    verdict,
    remarks: [],
    notes: verdict.kind === "fails" ? [] : warnings,
    configuration: linesOf(values),
    needs: needsOf(configuration),
  }
}
