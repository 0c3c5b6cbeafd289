import { expect, it } from "vitest"
import { isRepeatable } from "./repeatable.ts"

it.each([
  "/",
  "/en/products/17",
  "/api/v2/items?page=2",
  "/?p=1",
  "/blog/2026/10/hello-world",
  "/user/login?next=/cart",
  "/caf%C3%A9",
])("repeats %s", (target) => expect(isRepeatable(target)).toBe(true))

it.each([
  "/logout",
  "/users/sign_out",
  "/account/LogOff",
  "/%6cogout",
  "/posts/3/delete",
  "/deleteItem?id=3",
  "/?add-to-cart=12",
  "/wp-login.php?action=x",
  "/wp-cron.php",
  "/page?_wpnonce=a",
  "/auth/callback",
  "/return?code=x",
  "/a?api_key=x",
  "/s/aB3dE9",
  "/s/QwErTyUi",
  "/claim-status/482913",
  "/d/0b9e2c4e-1c1f-4e3a-9d55-7a1f0c2b3d4e",
  "/people/ana@example.com",
  "//example.com/",
  "/%zz",
  "/a b",
  `/${"long/".repeat(100)}`,
])("never repeats %s", (target) => expect(isRepeatable(target)).toBe(false))
