/** One place in the code that reads an environment variable. */
export type Read = {
  readonly name: string
  /** It has a default, or is only tested. */
  readonly isOptional: boolean
  /** Its default, if that is a literal. */
  readonly fallback: string | undefined
  /** The build reads it, and stores its value. */
  readonly isOfBuild?: boolean
  /** The code just before it, such as `host: `. */
  readonly before: string
  /** The code around it. */
  readonly around: string
}

const name = "([A-Z][A-Z\\d_]{0,80})"
const quotedName = `["'\`]${name}["'\`]`

/** How JavaScript, Python, Go, Ruby, PHP and their settings files name a variable. Each match ends with the read. */
const readPatterns: readonly RegExp[] = [
  /\bprocess\.env\??\.(\w{1,80})\b!?/g,
  new RegExp(`(?:\\bimport\\.meta\\.|(?<![\\w.]))env\\.${name}\\b`, "g"),
  new RegExp(`(?:\\b(?:\\w+\\.)?env(?:iron)?|\\bENV|\\$_ENV)\\[${quotedName}\\]`, "g"),
  new RegExp(
    `\\b(?:os\\.|System\\.)?(?:\\w{0,20}env\\w{0,20}|config(?:Service)?)(?:\\.\\w{1,20})?(?:<\\w{1,20}>)?\\(\\s{0,40}${quotedName}`,
    "gi",
  ),
  new RegExp(`use_env_variable["']?:\\s*${quotedName}`, "g"),
]
const destructuring = /\{([^{}]{1,2000})\}\s*=\s*process\.env\b/g
const schemaKey = new RegExp(
  `^[ \\t]*${name}: ((?:z|v|[jJ]oi|yup|Env\\.schema)\\b[^\\n]*(?:\\n[ \\t]+\\.[^\\n]*)*|(?:str|num|port|url|host|bool)\\([^\\n]*)`,
  "gm",
)
const placeholder = new RegExp(`^[ \\w.-]+[:=].*?\\$\\{${name}(?::([^{}]*))?\\}`, "gm")
const annotation = new RegExp(`\\b(?:env|envconfig|mapstructure): ?${quotedName}`, "g")
/** A project's own function may read these. PHP's `define` names a constant. */
const quotedConnection =
  /(?<!defined?\( ?)["']((?:DB|DATABASE|POSTGRES|MYSQL|MONGO(?:DB)?|REDIS)_[A-Z_]{2,20})["']/g
const staticImport = /\bimport \{([^{}]{1,1000})\} from ["']\$env\/static\//g
const settingsClass = /^class \w+\([\w., ]*(?:Base|[a-z])Settings[\w., ]*\):\n((?:[ \t][^\n]*\n|\n)*)/gm
/** Libraries that read a variable which the project does not name. */
const implicit: readonly (readonly [RegExp, string])[] = [
  [/dj_database_url\.config\(|\benv\.db(_url)?\((?!\s*["'])|django_(on_)?heroku\.settings\(/, "DATABASE_URL"],
  [/\bRails::Application\b/, "DATABASE_URL"],
]

const literal = `\\s*(?:["'\`]([^"'\`\\n]*)["'\`]|([\\w.]+))?`
const withDefault = new RegExp(
  `^(?:(?: as \\w+)?\\s*\\){0,3}\\s*(?:\\|\\||\\?\\?|\\?:|or\\b|\\{)|\\s*,(?:[^()]*?default\\s*=|(?!\\s*(?:cast|\\))))(?:\\s*default\\s*=)?)${literal}`,
)
const tested = /^\s*\)?\s*(?:[=!]==?|&&|\?(?![.?])|in\b|is\b)/

export function readsIn(source: string): readonly Read[] {
  const text = source.replaceAll("\r\n", "\n").replaceAll(/^[ \t]*(\/\/|#|\* ).*/gm, "")
  const at = (index: number, name: string, isOptional: boolean, fallback?: string): Read => ({
    name,
    isOptional,
    fallback,
    before: text.slice(Math.max(0, index - 60), index),
    around: text.slice(Math.max(0, index - 250), index + 250),
  })
  const direct = readPatterns.flatMap((pattern) =>
    [...text.matchAll(pattern)].flatMap(({ 0: read, 1: name = "", index }) => {
      if (pattern.ignoreCase && name !== name.toUpperCase()) return []
      const after = text.slice(index + read.length, index + read.length + 200)
      // Only in a call does a comma start a default.
      const isCall = read.includes("(")
      const fallback = isCall || !/^\s*,/.test(after) ? withDefault.exec(after) : null
      const isTested =
        tested.test(after) || /(?:\bif \(?|!!|&& |isset\()$/.test(text.slice(Math.max(0, index - 8), index))
      const value =
        fallback?.[1] ?? (/^(true|false|\d+)$/i.test(fallback?.[2] ?? "") ? fallback?.[2] : undefined)
      return at(index, name, isTested || (fallback !== null && value !== ""), value)
    }),
  )
  const listed = [...text.matchAll(destructuring)].flatMap(({ 1: list = "", index }) =>
    [...list.matchAll(new RegExp(`(?:^|,)\\s*${name}\\b(?:: \\w+)?(\\s*=${literal})?`, "g"))].map((one) =>
      at(index, one[1] ?? "", one[2] !== undefined, one[3]),
    ),
  )
  const validated = /process\.env|createEnv|validationSchema|Env\.create/.test(text)
    ? [...text.matchAll(schemaKey)]
    : []
  const schemas = validated.map(({ 1: name = "", 2: rule = "", index }) =>
    at(index, name, /optional|[dD]efault|nullish/.test(rule) || /^joi(?![\s\S]*required)/i.test(rule)),
  )
  const placeholders = /^(spring|quarkus)[.:]/m.test(text) ? [...text.matchAll(placeholder)] : []
  const ofSchemas = new Set(schemas.map(({ name }) => name))
  const known = new Set([...ofSchemas, ...direct.map(({ name }) => name)])
  return [
    // A schema decides whether its variables are optional.
    ...direct.filter(({ name }) => !ofSchemas.has(name)),
    ...listed,
    ...schemas,
    ...placeholders.map(({ 1: name = "", 2: value, index }) => at(index, name, value !== undefined, value)),
    ...[...text.matchAll(settingsClass)].flatMap(({ 1: body = "", index }) =>
      settingsIn(body).map((field) => at(index, field.name, field.isOptional, field.fallback)),
    ),
    ...[...text.matchAll(staticImport)].flatMap(({ 1: list = "", index }) =>
      (list.match(/\b[A-Z][A-Z\d_]+\b(?<!as \w+)/g) ?? []).map((one) => ({
        ...at(index, one, false),
        isOfBuild: true,
      })),
    ),
    ...[...text.matchAll(annotation), ...text.matchAll(quotedConnection)]
      .filter(({ 1: one = "" }) => !known.has(one))
      .map(({ 1: name = "", index }) => at(index, name, true)),
    ...implicit.flatMap(([pattern, name]) => (pattern.test(text) ? at(0, name, true) : [])),
  ]
}

/** The fields of Pydantic's settings. */
function settingsIn(body: string): readonly Pick<Read, "name" | "isOptional" | "fallback">[] {
  const prefix = /env_prefix\s*=\s*["'](\w+)/.exec(body)?.[1] ?? ""
  const isExact = /case_sensitive\s*=\s*True/.test(body)
  return [...body.matchAll(/^(?: {4}|\t)(\w+): ([^=\n]+)(?:= ?(.*))?$/gm)].map(
    ([, field, type = "", value]) => ({
      name: isExact ? `${prefix}${field}` : `${prefix}${field}`.toUpperCase(),
      isOptional: value !== undefined && !/^Field\(\s*(\.\.\.|env|alias)/.test(value),
      // Pydantic reads a list as JSON.
      fallback: /^list/i.test(type)
        ? value?.startsWith("[")
          ? value
          : "[]"
        : /^(?:["'](.*)["']|(True|False|\d+))\s*(#.*)?$/
            .exec(value ?? "")
            ?.slice(1, 3)
            .find(Boolean),
    }),
  )
}
