import { Type } from "typebox"

/** The pages of a browser check, in immunity.yaml and in a job. A path cannot name another host. */
export const BrowserPages = Type.Array(
  Type.String({
    pattern: "^/(?!/)[^\\s\\\\\\u0000-\\u001f\\u007f]{0,499}$",
    description: "a path such as /pricing, without a host or spaces, of at most 500 characters",
  }),
  { minItems: 1, maxItems: 20, uniqueItems: true },
)
