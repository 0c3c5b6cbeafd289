/**
 * `ignored`: a client's own mistake, or a line that only introduces the error below it. `transient`: a dependency or the
 * network, which any release meets now and then.
 */
export type ErrorKind = "ignored" | "transient" | "exception"

const anyOf = (...phrases: readonly string[]): RegExp => new RegExp(phrases.join("|"), "i")

const introduction = anyOf(
  "^error$",
  "^(error |[EF] )?(FATAL|ERROR):?$",
  "^Traceback most recent call last",
  "^During handling of the above exception",
  "^The above exception was the direct cause",
)

const ofClients = anyOf(
  "No route matches|RoutingError|NotFoundHttpException|^(Error:|NotFoundError:) Not Found$|ERROR Not Found:",
  "HTTP_HOST header|DisallowedHost|Blocked hosts?:",
  "Bad ?Request|Method ?Not ?Allowed|PayloadTooLarge|entity too large|Failed to decode param|URI malformed",
  "Invalid HTTP (request|method|format|version)|HTTP parse error|HttpParserError|TLS handshake error",
  "request aborted|^Error: aborted$|client (has )?(disconnected|closed)|Broken ?pipe|EPIPE|context canceled",
)

const transient = anyOf(
  "ECONN|ETIMEDOUT|EAI_AGAIN|ENOTFOUND|EHOSTUNREACH|socket hang up|timed? ?out|deadline exceeded",
  "\\bconnect(ion|ions|ing)?\\b|Connection\\w*Error|unavailable",
  "deadlock|database (is locked|system is)",
)

/** What an error's signature says about its likely cause. */
export const errorKindOf = (signature: string): ErrorKind =>
  introduction.test(signature) || ofClients.test(signature)
    ? "ignored"
    : transient.test(signature)
      ? "transient"
      : "exception"

/** Whether two signatures differ in one word only, which may be a value such as a name. */
export function differInOneWord(one: string, other: string): boolean {
  const [words, others] = [one.split(" "), other.split(" ")]
  return (
    words.length >= 4 &&
    words.length === others.length &&
    words.filter((word, index) => word !== others[index]).length === 1
  )
}
