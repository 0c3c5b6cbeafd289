import { expect, it } from "vitest"
import { Yaml } from "./document.ts"
import { FileSchema, PinsSchema } from "./schema.ts"

type Schema = {
  readonly anyOf?: readonly Schema[]
  readonly const?: unknown
  readonly items?: Schema
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly patternProperties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: unknown
}

type Case = { readonly path: string; readonly value: unknown }

/** The required keys of a map. Only the values that select a form need to be valid. */
const requiredOf = ({ required = [], properties = {} }: Schema): object =>
  Object.fromEntries(
    required.map((key) => [key, properties[key]?.const ?? properties[key]?.anyOf?.[0]?.const ?? "a"]),
  )

/** For each map with fixed keys, a value that has the key `surplus` in it. */
function casesOf(schema: Schema): readonly Case[] {
  const below = (key: string, inner: Schema): readonly Case[] =>
    casesOf(inner).map(({ path, value }) => ({
      path: `.${key}${path}`,
      value: { ...requiredOf(schema), [key]: value },
    }))
  const isClosed = schema.properties !== undefined && schema.additionalProperties === false
  return [
    ...(isClosed ? [{ path: "", value: { ...requiredOf(schema), surplus: 1 } }] : []),
    ...(schema.anyOf ?? []).flatMap((form, i) =>
      casesOf(form).map(({ path, value }) => ({ path: `|${i}${path}`, value })),
    ),
    ...(schema.items
      ? casesOf(schema.items).map(({ path, value }) => ({ path: `[]${path}`, value: [value] }))
      : []),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, inner]) => below(key, inner)),
    ...Object.entries(schema.patternProperties ?? {}).flatMap(([form, inner]) =>
      below(new RegExp(form).test("name") ? "name" : "/name", inner),
    ),
  ]
}

function messagesFor(schema: typeof FileSchema | typeof PinsSchema, value: unknown): readonly string[] {
  const yaml = new Yaml(JSON.stringify(value), "immunity.yaml")
  yaml.checkWith(schema)
  return yaml.problems.map(({ message }) => message)
}

it.each([
  ["immunity.yaml", FileSchema],
  ["the pins", PinsSchema],
])("reports an unknown key as such, and no other key, in every map of %s", (_, schema) => {
  const cases = casesOf(schema as Schema)
  const wrong = cases.flatMap(({ path, value }) => {
    const messages = messagesFor(schema, value)
    const unknown = messages.flatMap(
      (message) => /^(?:unknown key )?"(\w+)"(?:\.| is not supported)/.exec(message)?.[1] ?? [],
    )
    const blamesMap = messages.some((message) => message.startsWith("{"))
    return unknown.join() === "surplus" && !blamesMap ? [] : [{ path, messages }]
  })
  expect(cases.filter(({ path }) => path.includes("|")).length).toBeGreaterThan(10)
  expect(wrong).toEqual([])
})

it("suggests a key of the form that was meant", () => {
  const region = { name: "prod", sticky: { header: "x-user", instanse: true } }
  expect(messagesFor(FileSchema, { version: 1, app: "shop", regions: [region] })).toEqual([
    expect.stringMatching(/^unknown key "instanse"\..*"instance"/),
  ])
})
