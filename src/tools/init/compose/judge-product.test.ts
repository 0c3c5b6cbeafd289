import { expect, it } from "vitest"
import { type Circumstances, judgeProduct } from "./judge-product.ts"
import { nodeImage, postgres, proposed, web } from "./product.fixture.ts"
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

it("names the option for the network if a container downloads something when it starts", () => {
  const log = "cause: Temporary failure in name resolution"
  expect(judged({ failure: { stage: "start", because: "web exited", log } })).toMatchObject({
    because: expect.stringContaining("--trial-network"),
  })
})

it("names the values that are still open when a request fails", () => {
  const { configuration } = proposed({ web: { ...web, environment: { PORT: `\${PORT}` } } })
  const failure = { stage: "page", because: "/ returns HTTP 502", log: "" } as const
  expect(judged({ failure }, { values: configuration.values })).toMatchObject({
    because: "/ returns HTTP 502. It may need what production.env lacks: PORT",
  })
})

it("names an uncommitted file that a failed build copies", () => {
  const { services } = proposed({ web }, { Dockerfile: `${nodeImage}\nCOPY ssl/site.pem /etc/ssl/` })
  expect(
    judged({ failure: { stage: "build", because: "COPY failed", log: "" } }, { services }),
  ).toMatchObject({
    because: expect.stringContaining("committed files, which do not include ssl/site.pem"),
  })
})
