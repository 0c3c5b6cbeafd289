import { expect, it } from "vitest"
import { errorKindOf } from "../../core/judge/usage/error-kinds.ts"
import { signatureOf } from "../../core/learning/log-errors.ts"

it.each(["", "ERROR ", "ERROR:django.security.DisallowedHost:"])(
  "ignores a request for an unknown host name that Django logs with the prefix %j",
  (prefix) => {
    const line = `${prefix}Invalid HTTP_HOST header: 'scanner.example'.`
    expect(errorKindOf(signatureOf(line))).toBe("ignored")
  },
)
