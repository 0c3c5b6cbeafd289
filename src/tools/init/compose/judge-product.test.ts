import { expect, it } from "vitest"
import { type Circumstances, judgeProduct } from "./judge-product.ts"
import { postgres, proposed, web } from "./product.fixture.ts"
import type { ProductRun } from "./run-product.ts"

const { project, services, policy, configuration } = proposed({ web, db: postgres })

const judged = (run: ProductRun, others: Partial<Circumstances> = {}) =>
  judgeProduct(run, {
    ...{ project, services, policy, values: configuration.values },
    ...{ warnings: [], isApi: false, isConditional: false },
    ...others,
  })

it.for<ProductRun>([
  { tables: { before: 0, after: 0, isUsed: true } },
  { failure: { stage: "start", because: "web exited", log: 'error: relation "users" does not exist' } },
])("says why a guessed migration has failed, if the tables are missing", (run) => {
  const failedMigration = {
    stage: "release",
    command: "web: npm run db:push",
    because: "exited with code 127",
    log: "sh: drizzle-kit: not found",
  } as const
  expect(judged(run, { failedMigration })).toMatchObject({
    kind: "fails",
    because: expect.stringContaining(
      '"web: npm run db:push" was tried, and exited with code 127 (sh: drizzle-kit: not found)',
    ),
  })
  expect(judged(run)).toMatchObject({ because: expect.stringContaining("Add the command that creates them") })
})
