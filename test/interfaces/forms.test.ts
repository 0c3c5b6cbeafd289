import { renderToString } from "preact-render-to-string"
import { expect, it } from "vitest"
import { type CommandName, commands } from "../../src/api/contract/commands.ts"
import type { Definition } from "../../src/api/contract/definition.ts"
import { served } from "../../src/testing/core-scenarios.ts"
import { CommandForm } from "../../web/components/command-form.tsx"
import { apiAlone, token } from "../support/api-alone.ts"

const { api, changed } = await apiAlone(served())
const override = (fields: Readonly<Record<string, string>>) =>
  api.inject({
    method: "POST",
    url: "/a/papi/do/override",
    headers: { authorization: `Bearer ${token}`, "content-type": "application/x-www-form-urlencoded" },
    payload: new URLSearchParams(fields).toString(),
  })

it("parses numbers from form text and rejects invalid ones", async () => {
  expect((await override({ reason: "users wait", minutes: "30" })).statusCode).toBe(303)
  expect(changed).toEqual(["override"])
  for (const minutes of ["", "soon", "0", "9999"])
    expect((await override({ reason: "users wait", minutes })).statusCode, minutes).toBe(400)
  expect(changed).toEqual(["override"])
})

it("generates an input for every field of every command that has a form", () => {
  const withForm = Object.entries<Definition>(commands).filter(([, { label }]) => label)
  expect(withForm.length).toBeGreaterThan(20)
  for (const [name, { body }] of withForm) {
    const html = renderToString(
      CommandForm({ app: "papi", command: name as CommandName, values: { "sizes.web": "1" } }),
    )
    const inputs = [...html.matchAll(/<(?:input|select|textarea) [^>]*name="(\w+)/g)].map(
      ([, field]) => field,
    )
    expect([...new Set(inputs)], name).toEqual(Object.keys(body.properties))
  }
})
