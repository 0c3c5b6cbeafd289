import { expect, it } from "vitest"
import type { AppView } from "../../api/contract/views.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { conflictsWith } from "./conflicts.ts"

const app = (name: string, regions: Readonly<Record<string, string>>) =>
  ({
    app: name,
    regions: Object.entries(regions).map(([of, listen]) => ({ name: of, listen })),
  }) as unknown as AppView

it("reports addresses that are in use, and running regions that the file omits", () => {
  const read = readPolicy(
    "version: 1\napp: shop\nstart: node a.js\nregions: [{ name: production, listen: 8102 }]",
    {
      file: "immunity.yaml",
    },
  )
  if (!("policy" in read)) throw new Error("it is not valid")
  const shop = app("shop", { staging: "127.0.0.1:8101", production: "127.0.0.1:8102" })
  expect(conflictsWith(read.policy, [])).toEqual([])
  expect(conflictsWith(read.policy, [shop, app("blog", { live: "127.0.0.1:8102" })])).toEqual([
    "production listens on 127.0.0.1:8102, which live of blog already uses; choose another address",
    expect.stringMatching(
      /^staging runs and is not in this file: .*immunity app remove shop --region staging/,
    ),
  ])
})
