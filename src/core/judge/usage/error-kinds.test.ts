import { expect, it } from "vitest"
import { signatureOf } from "../../learning/log-errors.ts"
import { errorKindOf } from "./error-kinds.ts"

it.each(["", "ERROR ", "ERROR:django.security.DisallowedHost:"])(
  "ignores a request for an unknown host name that Django logs with the prefix %j",
  (prefix) => {
    const line = `${prefix}Invalid HTTP_HOST header: 'scanner.example'.`
    expect(errorKindOf(signatureOf(line))).toBe("ignored")
  },
)
