import { expect, it } from "vitest"
import { isWidened } from "./widening.ts"

it.each([
  ["smallint", "integer"],
  ["integer", "bigint"],
  ["character varying(20)", "character varying(100)"],
  ["varchar(20)", "text"],
  ["numeric(8,2)", "numeric(10,2)"],
])("takes %s to %s for a widening, and not the reverse", (narrow, wide) => {
  expect([isWidened(narrow, wide), isWidened(wide, narrow)]).toEqual([true, false])
})

it.each([
  ["integer", "text"],
  ["real", "double precision"],
  ["numeric(8,2)", "numeric(12,4)"],
  ["character(2)", "character(3)"],
  ["text", "text[]"],
  ["json", "jsonb"],
])("does not vouch for %s to %s, which may change values", (old, now) => {
  expect(isWidened(old, now)).toBe(false)
})
