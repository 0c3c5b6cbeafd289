import { cpSync } from "node:fs"
import { join, relative } from "node:path"
import { fetchedPrograms } from "../support/fetched.ts"
import type { Change, Framework } from "./framework.ts"

export const modules = join(fetchedPrograms("knex", "IMMUNITY_KNEX"), "../node_modules")

const alter = (table: string, call: string): string => `knex.schema.alterTable("${table}", (t) => t.${call})`

const statements: Readonly<Record<Change, readonly string[]>> = {
  unique: [alter("users", 'unique("email")')],
  required: [
    alter("orders", 'string("currency")'),
    'knex("orders").update({ currency: "EUR" })',
    alter("orders", 'dropNullable("currency")'),
  ],
  rename: [alter("orders", 'renameColumn("note", "comment")')],
  update: ['knex("orders").update({ price: 0 })'],
  cascade: ['knex("users").where("id", ">", 18).delete()'],
  rewrite: [alter("orders", 'bigInteger("price").notNullable().alter()')],
  good: [alter("orders", 'integer("cents")'), 'knex("orders").update({ cents: knex.raw("price * 100") })'],
}

export const knex: Framework = {
  name: "Knex",
  needs: ["knex", "pg", "better-sqlite3"].map((name) => join(modules, name)),
  vendor(repository) {
    const unused = /^\.bin|better-sqlite3\/(deps|prebuilds\/(?!linux-))/
    const filter = (path: string) => !unused.test(relative(modules, path))
    cpSync(modules, join(repository, "node_modules"), { recursive: true, filter })
  },
  start: "node server.js",
  migrate: "node node_modules/knex/bin/cli.js migrate:latest",
  migration: (change) => ({
    "migrations/2_change.js": `exports.up = async (knex) => {
  await ${statements[change].join("\n  await ")}
}
exports.down = async () => {}
`,
  }),
  additive: {
    "migrations/3_add.js": `exports.up = (knex) => knex.schema
  .createTable("coupons", (t) => t.increments())
  .alterTable("orders", (t) => {
    t.integer("coupon_id").index().references("coupons.id")
    t.integer("items").notNullable().defaultTo(1)
  })
exports.down = async () => {}
`,
  },
  sources: {
    "knexfile.js": `module.exports = process.env.DATABASE_URL
  ? { client: "pg", connection: process.env.DATABASE_URL }
  : { client: "better-sqlite3", connection: { filename: "data/shop.db" }, useNullAsDefault: true }
`,
    "server.js": `const { text } = require("node:stream/consumers")
const knex = require("knex")(require("./knexfile.js"))

async function respond(request) {
  if (request.url === "/healthz") return "ok"
  if (request.method === "POST") return knex("orders").insert({ user_id: 1, note: await text(request), price: 5 }, "id")
  return knex("orders").orderBy("id", "desc").limit(10).pluck("note")
}

require("node:http").createServer((request, response) => respond(request).then(
  (body) => response.end(JSON.stringify(body)),
  (error) => response.writeHead(500).end(error.message),
)).listen(process.env.PORT)
`,
    "migrations/1_create.js": `exports.up = (knex) => knex.schema
  .createTable("users", (t) => {
    t.increments()
    t.string("email").notNullable()
  })
  .createTable("orders", (t) => {
    t.increments()
    t.integer("user_id").notNullable().index().references("users.id").onDelete("CASCADE")
    t.string("note", 200).notNullable()
    t.integer("price").notNullable()
  })
exports.down = async () => {}
`,
  },
}
