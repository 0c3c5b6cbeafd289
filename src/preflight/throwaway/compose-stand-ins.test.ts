import { expect, it } from "vitest"
import { policyIn, readProduct } from "../../config/compose/compose.fixture.ts"
import { standInsFor } from "./compose-stand-ins.ts"
import { standInPassword } from "./declared-services.ts"

const { services = [] } = policyIn(
  readProduct(
    { compose: { services: { web: { role: "instance", port: 80 }, sql: "service", cache: "service" } } },
    {
      "compose.yml": `services:
  web: { image: a }
  sql: { image: "mysql:8", environment: [MYSQL_ROOT_PASSWORD=root, MYSQL_USER=$DB_USER, MYSQL_PASSWORD=$DB_PASS, MYSQL_DATABASE=shop] }
  cache: { image: "redis:7" }`,
    },
  ),
).run

it.each([
  ["DB_USER", "throwaway"],
  ["DB_HOST", "sql"],
  ["DB_PORT", "3306"],
  ["DATABASE_URL", `mysql://throwaway:${standInPassword}@sql:3306/shop`],
  ["REDIS_URL", expect.stringMatching(/^redis:\/\/(:@)?cache:6379/)],
  ["SMTP_PORT", "8080"],
  ["PUBLIC_URL", "http://localhost"],
  ["TOKEN_EXPIRE_MINUTES", "60"],
  ["JWT_SECRET", standInPassword],
  ["file.secrets_db_user.txt", "throwaway"],
  ["file.settings.json", "{}"],
])("gives %s a value of its kind", (name, value) => {
  expect(standInsFor(services)(name)).toEqual(value)
})
