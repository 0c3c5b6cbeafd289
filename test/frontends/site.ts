import { Project } from "../apps/project.ts"
import type { Cluster } from "../support/cluster.ts"
import type { Frontend, Release } from "./frontends.ts"

type Overrides = { readonly window: string | undefined; readonly skewProtection: string | undefined }

/** A generated front end, deployed with the file that `immunity init` writes. */
export class Site extends Project {
  readonly frontend: Frontend

  constructor(frontend: Frontend, cluster: Cluster) {
    super(frontend.name, cluster)
    this.frontend = frontend
  }

  /** Returns the first commit. */
  async create(release: Release, { window, skewProtection }: Overrides): Promise<string> {
    await this.run("npx", ...this.frontend.generator)
    await this.run("npm", "install", "--no-audit", "--no-fund")
    await this.init(window)
    this.write({ ".env": "NEXT_TELEMETRY_DISABLED=1\n" })
    this.git("add", "--force", ".env")
    if (skewProtection !== undefined) this.append("immunity.yaml", `skewProtection: ${skewProtection}\n`)
    const commit = this.release(release)
    await this.immunity("app", "add", ".")
    return commit
  }

  release(release: Release): string {
    this.write(this.frontend.files(release))
    return this.commit(release.version)
  }
}
