import { symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { packageSite } from "./package-site.ts"

it("rejects a site with more symbolic links than the limit, and names the limit", async () => {
  const site = testFolder()
  writeFileSync(join(site, "index.html"), "")
  for (let n = 0; n <= 100_000; n++) symlinkSync("index.html", join(site, `${n}.html`))
  await expect(packageSite(site, "", [])).rejects.toThrow(
    "the site has 100001 symbolic links, but the limit is 100000",
  )
}, 120_000)
