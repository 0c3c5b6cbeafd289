// What the name and the value of an environment variable show about its purpose.

export const secretLike =
  /SECRET|KEY|TOKEN|PASS|_(PW|PIN)$|SALT|PEPPER|CREDENTIAL|DSN|CLIENT_?ID|_SID$|USER(NAME)?$/i
export const aboutSecret =
  /(EXPIR\w*|TTL|LIFE\w*|TIME\w*|AGE|LENGTH|ROUNDS?|ALGORITHM|MINUTES|DAYS|PREFIX|_NAME|_IN|ENABLED?)$/i
/** A secret whose name has no other words belongs to no provider. */
export const ownWords =
  /^(SECRET|KEYS?|SALT|PEPPER|TOKEN|BASE|PRIVATE|JWT|SESSIONS?|SESS|COOKIES?|CSRF|AUTH|NEXTAUTH|BETTER|PAYLOAD|APP|DJANGO|FLASK|NUXT|ACCESS|REFRESH|RESET|VERIFY|ACTIVATION|SIGNING|ENCRYPTION|CRYPTO|HASH|SECURITY|PASSWORD|EXPRESS|SERVER|MY|SUPER|OR|SEC|PROD)$/
export const ownAddress =
  /(^|_)(APP|BASE|SITE|PUBLIC|AUTH|NEXTAUTH|SERVER|ROOT|WEB|HOST|BACKEND|API|CLIENT|FRONTEND)_?URL$|ORIGINS?$/

/** The secret of a session, or the password of the first account, whatever the name begins with. */
const ownEnding =
  /((SESSION|JWT|COOKIE|CSRF|ENCRYPTION|SIGNING|CREDS)_?(SECRET|KEY)(_?KEY)?|SALT|(ADMIN|SUPERUSER)_?(PASS(WORD)?|TOKEN))$/i

export const namesSecret = (name: string): boolean =>
  secretLike.test(name) && !aboutSecret.test(name) && !/UR[LI]$/.test(name)

/** Whether any random value would do, because no other service knows it. `hasOwnPrefix`: its first word names the application. */
export function isOwnSecret(key: string, hasOwnPrefix = false): boolean {
  // SERVICE.NAME is the variable of one container.
  const name = key.replace(/^[\w-]+\.(?=[A-Z][A-Z\d_]*$)/, "")
  if (!namesSecret(name) || name === "SECRET_ACCESS_KEY" || name === "ACCESS_KEY") return false
  const words = name
    .toUpperCase()
    .replace(/(?<=.)(SECRET|KEY)/g, "_$1")
    .split(/_+/)
    .slice(
      hasOwnPrefix && !/^(E?MAIL|SMTP|AWS|S3|OIDC|OAUTH|LDAP|DB|DATABASE|POSTGRES|MYSQL)_/.test(name) ? 1 : 0,
    )
  return (
    (ownEnding.test(name) && !/DB|DATABASE|SQL|LDAP|WEBHOOK|SLACK/i.test(name)) ||
    (words.every((word) => ownWords.test(word)) &&
      /SECRET|SEC$|SALT|PEPPER|._?KEY|JWT|SESSION|^[A-Z]+_PASSWORD$/i.test(name))
  )
}

const switchOrMode =
  /^(true|false|yes|no|on|off|none|prod|production|trace|debug|info|warn|warning|error|json|text|utc)$/i
const quantity = /^\d{1,5}(\.\d{1,3})? ?(ms|s|m|h|d|[kmg]b?|%)?$/i
const zoneOrLocale =
  /^((Africa|America|Asia|Atlantic|Australia|Etc|Europe|Pacific)\/[\w/+-]+|[a-z]{2}([_-][A-Z]{2}(\.UTF-8)?)?)$/
/** Origins without a login, a path or a query, where a credential could be. */
const origins = /^[\s,"[\]]*(https?:\/\/[\w.*-]+(:\d+)?\/?(?![\w.*-])[\s,"[\]]*)+$/

/** Whether it is evident that a value opens nothing. Anything else may be a credential, whatever its name. */
export function isSetting(name: string, value: string): boolean {
  if (value === "" || switchOrMode.test(value)) return true
  if (namesSecret(name)) return false
  return (
    quantity.test(value) ||
    zoneOrLocale.test(value) ||
    /ALLOWED_HOSTS$|^DJANGO_SETTINGS_MODULE$/.test(name) ||
    (ownAddress.test(name) && origins.test(value))
  )
}
