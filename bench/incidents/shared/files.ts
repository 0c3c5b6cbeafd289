import { fileURLToPath } from "node:url"
import { build } from "rolldown"
import type { Settings } from "../settings.ts"
import type { Configs } from "../setup.ts"
import type { SharedCase } from "./cases.ts"

export type Files = Readonly<Record<string, string>>

const schema = `create table products (id serial primary key, name text not null, cents integer not null);
create table orders (id serial primary key, cents integer not null, is_confirmed boolean not null default false);
insert into products (name, cents) select 'Product ' || n, 1000 + n from generate_series(1, 20) n;
`

/** The files of the first commit other than its code. */
export const firstData: Files = { "release.json": "{}\n", "migrations/001.sql": schema }

let bundled: Promise<string> | undefined

/** The first commit. The service is bundled with `pg`, so that its releases need no build. */
export async function firstFiles(): Promise<Files> {
  bundled ??= bundle()
  return { "service.mjs": await bundled, ...firstData }
}

/** The files that the commit of a case changes. */
export function changedFiles(of: SharedCase): Files {
  const { fault, migration } = of.isBad ? of : {}
  return {
    "release.json": `${JSON.stringify({ version: 2, fault })}\n`,
    ...(migration && { "migrations/002.sql": migration }),
  }
}

export function configsOf(
  app: string,
  port: number,
  env: object,
  { size, window, historyMs }: Settings,
): Configs {
  const fileWith = (keys: string): string => `version: 1
app: ${app}
start: node service.mjs web
release: node service.mjs migrate
migrations: { paths: ["migrations/**"] }
processes: { worker: node service.mjs worker }
run: { env: ${JSON.stringify(env)} }
regions: [{ name: production, listen: ${port}, size: ${size}${keys} }]
`
  const compare = window ? `, compare: { for: ${window} }` : ""
  return {
    firstFile: fileWith(`${compare}, bake: ${historyMs}ms`),
    file: fileWith(window ? `${compare}, bake: ${window}` : ""),
  }
}

async function bundle(): Promise<string> {
  const { output } = await build({
    input: fileURLToPath(import.meta.resolve("./service/main.ts")),
    platform: "node",
    external: ["pg-native"],
    write: false,
    output: { format: "esm", codeSplitting: false },
  })
  return output[0].code
}
