import { expect, it } from "vitest"
import { countErrors, errorsIn } from "./log-errors.ts"

const log = `listening on 8080
2026-12-01T14:30:05Z POST /orders?id=7 TypeError: cannot read price of item 17
    at total (/app/orders.js:12:3)
2026-12-01T14:30:09Z POST /orders?id=9 TypeError: cannot read price of item 18
{"level":50,"time":1764599409000,"path":"/search","msg":"connection 4411 refused"}
compiled with 0 errors
`

it("groups recent errors with message, path, time and count, new ones first", () => {
  const before = '{"level":50,"path":"/search","msg":"connection 12 refused"}\n'
  expect(errorsIn(log, before)).toEqual([
    {
      message: "2026-12-01T14:30:09Z POST /orders?id=9 TypeError: cannot read price of item 18",
      at: "2026-12-01T14:30:09Z",
      path: "/orders",
      count: 2,
      isNew: true,
    },
    { message: "connection 4411 refused", at: undefined, path: "/search", count: 1, isNew: false },
  ])
})

it.each([
  '127.0.0.1 - - [01/Dec/2026] "GET /a HTTP/1.1" 200 5 "-" "Error Bot"',
  'Error: Failed to find Server Action "7f3a".',
  "GET /wp-admin/error.php 404 3ms",
  '{"msg":"done","error":null}',
  '{"level":"info","msg":"error reporting is on"}',
  "2026-12-01T14:30:05Z WARN retrying after an error",
])("%s is not an error", (line) => {
  expect(countErrors(line)).toEqual({})
})

it.each([
  ["\u001b[31mError\u001b[0m: no order 17 for ana@example.com", "Error: no order for"],
  ['level=error msg="payment failed" card=4111', "payment failed"],
  [
    "Error: cannot reach postgres://app:secret@db with password swordfish",
    "Error: cannot reach with password",
  ],
  ["Error: wrong user password swordfish for db", "Error: wrong user password for db"],
  ["Error: the DB_PASSWORD is swordfish", "Error: the DB_PASSWORD"],
  ["Error: rejected apiKey = swordfish twice", "Error: rejected apiKey twice"],
  ["Error: rejected Authorization: Basic dXNlcjpwYXNz", "Error: rejected Authorization: Basic"],
  ["Error: session xKqPZrTwLmNbVc ended in getUserByID", "Error: session ended in getUserByID"],
  ["Error: authorization failed in basic mode", "Error: authorization failed in basic mode"],
  ["java.lang.NullPointerException: `$(id)` 'x'", "error java.lang.NullPointerException:"],
  ["[Fri Jan 01 22:00:00.5 2027] [php:error] PHP Fatal error: no order", "PHP Fatal error: no order"],
  ["Sat, 2 Jan 2027 9:15:02 PM Error: no order", "Error: no order"],
  ['{"level":"error","msg":"constructor"}', "error constructor"],
])("the signature of %s holds no values", (line, signature) => {
  expect(countErrors(`${line}\r\n${line}`)).toEqual({ [signature]: 2 })
})

it("finds the exception below a Python traceback whatever its name, and none in the quoted source", () => {
  const traceback = `Traceback (most recent call last):
  File "/app/shop/views.py", line 41, in order
    raise LookupError(number) from None
shop.models.Order.DoesNotExist: Order matching query does not exist.
Listening: again
`
  expect(Object.keys(countErrors(traceback))).toEqual([
    "Traceback most recent call last",
    "Order matching query does not exist.",
  ])
})
