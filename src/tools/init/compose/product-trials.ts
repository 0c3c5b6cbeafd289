import type { Policy } from "../../../core/model/policy.ts"
import { throwawayFolder } from "../../../preflight/throwaway/folder.ts"
import { Builds } from "../../../preflight/throwaway/runner/builds.ts"
import type { InitOptions } from "../description.ts"
import { progress } from "../progress.ts"
import type { Project } from "../project.ts"
import { archiveSource } from "../trial/source-archive.ts"
import { isConfidential } from "../variables/settings.ts"
import { trialNotice } from "../verdict.ts"
import { trialValues } from "./configuration.ts"
import { type ProductRun, runProduct } from "./run-product.ts"
import type { Value } from "./values.ts"

type Place = {
  readonly app: string
  readonly folder: string
  readonly project: Project
  readonly engine: string
}

/** The runs of one `init`, which share their builds. */
export class ProductTrials implements AsyncDisposable {
  readonly #temporary = throwawayFolder()
  readonly #progress = progress()
  readonly #builds: Builds
  readonly #engine: string
  readonly #options: InitOptions
  readonly report = this.#progress.report

  constructor({ app, folder, project, engine }: Place, options: InitOptions) {
    const { dir } = this.#temporary
    this.report(trialNotice)
    const source = archiveSource(folder, project, dir, { hidesDatabases: false })
    this.#builds = new Builds({
      dir,
      app,
      engine,
      source,
      isIsolated: true,
      keepsImages: options.exploration !== "assume",
    })
    this.#engine = engine
    this.#options = options
  }

  /** `standIns`: the keys for which the run had another value than production will. */
  async run(
    policy: Policy,
    values: readonly Value[],
    url: string,
    withAllStandIns: boolean,
  ): Promise<ProductRun & { readonly standIns: readonly string[] }> {
    const { trialNetwork: hasNetwork = false, login, exploration } = this.#options
    // With the network, the owner's credentials would open real accounts.
    const usable = values.map((one) =>
      hasNetwork &&
      one.source === "owner" &&
      isConfidential(one.variable.name, one.text ?? "") &&
      !one.ofService
        ? { ...one, text: undefined }
        : one,
    )
    const { env, standIns, servers } = trialValues(policy, usable, withAllStandIns)
    const build = await this.#builds.build(policy.build, env, undefined, (step) =>
      this.report(`  ${step.slice(0, 100)}`),
    )
    if (build.kind === "failed")
      return { standIns, failure: { stage: "build", because: build.because, log: build.log } }
    const run = await runProduct({
      ...{ policy, env, servers, url, login, hasNetwork },
      dir: this.#temporary.dir,
      engine: this.#engine,
      digest: build.digest,
      explores: exploration === "try",
      report: this.report,
    })
    return { ...run, standIns }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#progress[Symbol.dispose]()
    await this.#temporary[Symbol.asyncDispose]()
  }
}
