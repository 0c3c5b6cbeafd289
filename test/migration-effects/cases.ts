import { expect } from "vitest"
import type { DatabaseChange } from "../../src/core/migration/observation.ts"
import { summarizeTrial } from "../../src/core/migration/summarize.ts"
import type { Compatibility } from "../../src/core/model/migration-trial.ts"

/** `reported`: one of its changes, or the entry of its only finding. `given`: statements before the first state. */
export type Case = {
  readonly result: Compatibility
  readonly sql: string
  readonly reported?: string | undefined
  readonly given?: string | undefined
}

const caseWith =
  (result: Compatibility) =>
  (sql: string, reported?: string, given?: string): Case => ({ result, sql, reported, given })

export const [compatible, unknown] = [caseWith("compatible"), caseWith("unknown")]
export const unchanged = (sql: string, given?: string): Case => ({ result: "unchanged", sql, given })

export function expectResult(
  change: Omit<DatabaseChange, "name" | "usesOmitted">,
  { result, reported }: Case,
): void {
  const databases = [{ ...change, name: "shop", usesOmitted: false }]
  const summary = summarizeTrial({ databases, locks: {}, gaps: [], hasFinished: true }, 1_000)
  const { compatibility, changes, findings, untouched } = summary
  const isFinding = reported?.startsWith("migration ")
  expect({ compatibility, changes, findings: findings.map(({ entry }) => entry), untouched }).toEqual({
    compatibility: result,
    changes: reported === undefined ? [] : expect.arrayContaining(isFinding ? [] : [reported]),
    findings: isFinding ? [reported] : [],
    untouched: result === "unchanged" ? ["shop"] : [],
  })
  expect(JSON.stringify(summary)).not.toContain("secret")
}

export const shop = `
  CREATE TABLE users (id integer PRIMARY KEY, email varchar(100) NOT NULL, phone text, plan text DEFAULT 'free');
  CREATE TABLE orders (id integer PRIMARY KEY, user_id integer REFERENCES users, euros bigint NOT NULL);
  CREATE TABLE tags (label text);
  INSERT INTO users VALUES (1, 'secret1', NULL, 'free'), (2, 'secret2', 'secret', 'free');
  INSERT INTO orders VALUES (1, 1, 10), (2, 1, 20), (3, 2, 30);
  INSERT INTO tags VALUES ('secret1'), ('secret1'), ('secret2'), ('secret3'), (NULL);`

const add = (column: string): string => `ALTER TABLE orders ADD COLUMN ${column};`
const oneRow = (table: string): string =>
  `CREATE TABLE ${table} (value text); INSERT INTO ${table} VALUES ('secret')`
const view = (condition: string): string => `CREATE VIEW large AS SELECT id FROM orders WHERE ${condition}`

/** Statements that both engines accept. */
export const commonCases: readonly Case[] = [
  unchanged("UPDATE users SET phone = phone; UPDATE tags SET label = label; ANALYZE"),
  unchanged("CREATE TABLE scratch (id integer); DROP TABLE scratch"),
  unchanged(`DROP VIEW large; ${view("euros > 10")}`, view("euros > 10")),

  compatible(
    "CREATE TABLE coupons (code text PRIMARY KEY, user_id integer NOT NULL UNIQUE REFERENCES users CHECK (user_id > 0))",
    "adds coupons",
  ),
  compatible(add("note text"), "adds orders.note"),
  compatible(add("currency varchar(3) NOT NULL DEFAULT 'EUR'"), "adds orders.currency"),
  compatible(add("rate numeric(5, 2) DEFAULT -1.5") + add("paid boolean DEFAULT false"), "adds orders.rate"),
  compatible(add("payer integer REFERENCES users"), "adds orders.payer"),
  compatible(add("items integer NOT NULL DEFAULT 0 CHECK (items >= 0)"), "adds orders.items"),
  compatible(`${add("token text")} CREATE UNIQUE INDEX by_token ON orders (token)`, "adds orders.token"),
  compatible("CREATE INDEX by_user ON orders (user_id)", "adds the index by_user on orders"),
  compatible(
    "CREATE INDEX by_email ON users (lower(email)) WHERE phone IS NULL",
    "adds the index by_email on users",
  ),
  compatible(view("euros > 10"), "adds the view large"),
  compatible("INSERT INTO schema_migrations VALUES ('2')", undefined, oneRow("schema_migrations")),
  compatible("UPDATE alembic_version SET value = '2'", undefined, oneRow("alembic_version")),
  compatible(oneRow("knex_migrations"), "adds knex_migrations"),

  unknown(
    `${add("cents bigint NOT NULL DEFAULT 0")} UPDATE orders SET cents = euros * 100`,
    "adds and fills orders.cents",
  ),
  unknown(
    `${add("cents bigint")} UPDATE orders SET cents = euros * 100 WHERE id = 2`,
    "adds and fills orders.cents",
  ),
  unknown("ALTER TABLE tags ADD COLUMN slug text; UPDATE tags SET slug = label", "adds and fills tags.slug"),
  unknown(
    "CREATE TABLE totals AS SELECT user_id, sum(euros) FROM orders GROUP BY 1",
    "adds and fills totals",
  ),
  unknown("UPDATE users SET phone = email WHERE phone IS NULL", "fills users.phone in 1 of 2 rows"),
  unknown("UPDATE users SET phone = '' WHERE phone IS NULL", "changes 1 of 2 rows of users"),
  unknown("UPDATE tags SET label = '' WHERE label IS NULL", "changes 1 of 5 rows of tags"),
  unknown(
    "DELETE FROM tags WHERE label = 'secret1'; INSERT INTO tags VALUES ('secret1'), ('secret2')",
    "changes 1 of 5 rows of tags",
  ),
  unknown("INSERT INTO orders VALUES (4, 1, 5)", "inserts 1 row into orders"),
  unknown("UPDATE settings SET value = '2'", "replaces 1 of 1 row of settings", oneRow("settings")),
  unknown(
    "INSERT INTO account_migrations VALUES ('2')",
    "inserts 1 row into account_migrations",
    oneRow("account_migrations"),
  ),
  unknown("CREATE UNIQUE INDEX by_email ON users (email)", "adds the unique constraint by_email on users"),
  unknown(
    "ALTER TABLE drafts ADD COLUMN token text DEFAULT 'secret'; CREATE UNIQUE INDEX by_token ON drafts (token)",
    "adds the unique constraint by_token on drafts",
    oneRow("drafts"),
  ),
  unknown(
    "ALTER TABLE drafts ADD COLUMN n integer CHECK (n IS NOT NULL)",
    "adds drafts.n",
    "CREATE TABLE drafts (id integer)",
  ),
  unknown(add("discount integer CHECK (discount IS NULL OR euros > 0)"), "adds orders.discount"),
  unknown(
    "DROP INDEX by_user",
    "drops the index by_user on orders",
    "CREATE INDEX by_user ON orders (user_id)",
  ),
  unknown(`DROP VIEW large; ${view("euros > 20")}`, "changes the view large", view("euros > 10")),
  unknown("DELETE FROM orders WHERE id = 1", "migration data orders"),
]
