import { type Static, Type } from "typebox"
import type { Policy } from "../core/model/policy.ts"
import { usualPreviews } from "../core/operations/preview.ts"
import { PasswordSchema } from "./address-schema.ts"
import { durationOf } from "./units.ts"
import { duration, maybe, strict } from "./values.ts"

export const PreviewsSchema = Type.Object(
  {
    for: maybe(duration),
    max: maybe(Type.Integer({ minimum: 0, maximum: 100 })),
    host: maybe(
      Type.String({
        pattern: "^(?=.{3,200}$)[a-z0-9-]*\\*[a-z0-9-]*(\\.[a-z0-9-]{1,63})+$",
        description: "a host name with * in place of the branch, such as *.preview.example.com",
      }),
    ),
    password: maybe(PasswordSchema),
  },
  strict,
)

/** Absent if the file does not say. */
export const previewsPolicy = (
  previews: Static<typeof PreviewsSchema> | undefined,
): Pick<Policy, "previews"> =>
  previews
    ? {
        previews: {
          lasts: previews.for === undefined ? usualPreviews.lasts : durationOf(previews.for),
          most: previews.max ?? usualPreviews.most,
          ...(previews.host === undefined ? {} : { host: previews.host }),
          ...(previews.password === undefined ? {} : { password: previews.password }),
        },
      }
    : {}
