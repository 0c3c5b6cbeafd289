import { posix } from "node:path"
import { readPackage } from "./package-json.ts"
import { type Plan, withInstall } from "./plan.ts"
import type { Project } from "./project.ts"
import { hostVariable as host } from "./shell-text.ts"

/** The file by which a stack was recognized, and the first group that its `text` captured. */
export type Marker = { readonly file: string; readonly name: string }

/** `given`: the start command of a Procfile or of the user. */
type Command = string | ((marker: Marker, given?: string) => string)

/** A first guess for a framework or a language. The trial run corrects what it gets wrong. */
export type Stack = Partial<
  Pick<
    Plan,
    | "afterBuild"
    | "readsForwardedFor"
    | "buildEnv"
    | "release"
    | "env"
    | "exports"
    | "health"
    | "data"
    | "writable"
    | "variables"
  >
> & {
  readonly name: string
  /** It applies if a file with this path contains this text. */
  readonly file: RegExp
  readonly text?: RegExp
  /** Another file that must exist. */
  readonly beside?: string
  /** Among several such files, one whose path or text matches is taken first. */
  readonly prefers?: RegExp
  /** Installs the project's packages, and runs its `build` script. That comes before `build`, except for `assets`. */
  readonly packages?: "node" | "python" | "assets"
  readonly adjust?: (plan: Plan, project: Project) => Plan
  readonly build?: Command
  readonly start: Command
  /** Shown unless the project's code matches `unless`. */
  readonly notes?: readonly { readonly unless?: RegExp; readonly text: string }[]
}

const dependsOn = (name: string): Pick<Stack, "file" | "text" | "packages"> => ({
  file: /^package\.json$/,
  text: new RegExp(`"${name}"\\s*:`),
  packages: "node",
})

/** A server that others reach, and a container, replace it. */
const loopback = { HOST: "127.0.0.1" } as const

const moduleOf = ({ file }: Marker): string => file.replace(/\.py$/, "").replaceAll("/", ".")

const bundle =
  "export BUNDLE_WITHOUT=development:test && { bundle check || { bundle config set --local path vendor/bundle && bundle install; }; }"
const composer =
  "{ test ! -f composer.json || test -f vendor/autoload.php || composer install --no-dev --no-interaction --optimize-autoloader; }"

/**
 * PHP's server would serve every file and run every script. This hides dotfiles, manifests and databases, and scripts
 * among uploads, packages and data folders, which are links that leave the release.
 */
const phpRouter = [
  '<?php if (preg_match("~/[.](?!well-known/)|^/(immunity[.]yaml|composer[.](json|lock))$|[.](sqlite3?|db|sql|log)(-[a-z]+)?$|/(storage|uploads|vendor)/.*[.]php$~is", $_SERVER["SCRIPT_NAME"])',
  '|| preg_match("~[.]php$~i", $_SERVER["SCRIPT_NAME"]) && strpos(realpath($_SERVER["SCRIPT_FILENAME"]), __DIR__ . "/") !== 0)',
  "http_response_code(404);",
  // Before version 8.4, the server takes a path with a dot for a missing file.
  'elseif (!file_exists($_SERVER["DOCUMENT_ROOT"] . $_SERVER["SCRIPT_NAME"]) && !preg_match("~[.](php|css|js|map|ico|png|jpe?g|gif|svg|webp|woff2?)$~i", $_SERVER["SCRIPT_NAME"])',
  '&& is_file($_SERVER["SCRIPT_FILENAME"] = $_SERVER["DOCUMENT_ROOT"] . "/index.php")) { $_SERVER["SCRIPT_NAME"] = $_SERVER["PHP_SELF"] = "/index.php";',
  'chdir($_SERVER["DOCUMENT_ROOT"]); require "index.php"; } else return false;',
].join(" ")

const php = (root: string): Pick<Stack, "afterBuild" | "start" | "env"> => ({
  afterBuild: [{ run: `echo '${phpRouter}' > .immunity-router.php` }],
  start: `php -d variables_order=EGPCS -d display_errors=0 -d session.save_path="$TMPDIR" -S ${host}:$PORT -t ${root} "$PWD/.immunity-router.php"`,
  env: { PHP_CLI_SERVER_WORKERS: "8" },
})
const phpServer = {
  text: "PHP's built-in server is used; for a busy site, deploy a Dockerfile with Apache or PHP-FPM",
}

/** Java ignores TMPDIR, and files in /tmp count as drift. */
const javaTemporaryFolder = {
  JAVA_TOOL_OPTIONS: '"-Djava.io.tmpdir=$TMPDIR $JAVA_TOOL_OPTIONS"',
} as const

const maven =
  '$(ls ./mvnw 2>/dev/null || echo mvn) --batch-mode -DskipTests -Dmaven.repo.local="$HOME/.m2" package'
const gradle = (task: string): string =>
  `GRADLE_USER_HOME="$HOME/.gradle" $(ls ./gradlew 2>/dev/null || echo gradle) --no-daemon ${task}`
const isMaven = ({ file }: Marker): boolean => file === "pom.xml"
const jvm: Pick<Stack, "file" | "build" | "start" | "exports"> = {
  file: /^(pom\.xml|build\.gradle(\.kts)?)$/,
  build: (marker) => (isMaven(marker) ? maven : gradle("assemble")),
  // The largest archive is the one with the dependencies.
  start: (marker) => `java -jar "$(ls -S ${isMaven(marker) ? "target" : "build/libs"}/*.[jw]ar | head -n 1)"`,
  exports: { ...javaTemporaryFolder, SERVER_PORT: "$PORT" },
}

/** Many projects use Composer only for their development tools. */
const withComposerIfNeeded = (plan: Plan, project: Project): Plan =>
  /"autoload"|"require"\s*:\s*\{[^{}]*"[\w.-]+\/[\w.-]+"\s*:/.test(project.read("composer.json") ?? "")
    ? plan
    : { ...plan, build: undefined }

/** The project's own script knows where the compiler puts the entry file. */
function withNestOutput(plan: Plan, project: Project): Plan {
  const { scripts = {} } = readPackage(project) ?? {}
  const start =
    plan.start === "node dist/main.js" && "start:prod" in scripts ? "npm run start:prod" : plan.start
  const build = [
    ...(withInstall(plan, { omitsDev: false }).build ?? []),
    { run: "npx --no-install nest build" },
  ]
  return { ...plan, start, build: "build" in scripts ? plan.build : build }
}

/** Without a worker, jobs such as sending mail are stored but never run. A Procfile's process types replace this. */
function withRailsJobs(plan: Plan, project: Project): Plan {
  const gems = project.read("Gemfile") ?? ""
  if (
    /^\s*gem ["']solid_queue/m.test(gems) &&
    project.read("config/puma.rb")?.includes("SOLID_QUEUE_IN_PUMA")
  )
    return { ...plan, env: { ...plan.env, SOLID_QUEUE_IN_PUMA: "1" } }
  const workers = { solid_queue: "rails solid_queue:start", sidekiq: "sidekiq", good_job: "good_job start" }
  const processes = Object.entries(workers)
    .filter(([gem]) => new RegExp(`^\\s*gem ["']${gem}["']`, "m").test(gems))
    .map(([, command]) => ({ name: "worker", start: `bundle exec ${command}`, isSingleton: false }))
  return { ...plan, processes: processes.slice(0, 1) }
}

function railsDatabase(project: Project): Pick<Plan, "hasSqlite"> {
  const [, production = ""] = (project.read("config/database.yml") ?? "").split(/^production:/m)
  return /^\s*database:\s*["']?storage\/.*\.sqlite3?\b/m.test(production) ? { hasSqlite: true } : {}
}

/** These take precedence over a start script in package.json, which often starts a development server. */
export const frameworks: readonly Stack[] = [
  {
    name: "Rails",
    file: /^config\/application\.rb$/,
    text: /\bRails::Application\b/,
    build: `${bundle} && if test -d app/assets; then RAILS_ENV=production SECRET_KEY_BASE=build bundle exec rails assets:precompile; fi`,
    start: `bundle exec rails server --binding ${host} --port $PORT`,
    release: "bundle exec rails db:prepare",
    env: {
      RAILS_ENV: "production",
      BUNDLE_WITHOUT: "development:test",
      RAILS_LOG_TO_STDOUT: "1",
      RAILS_SERVE_STATIC_FILES: "1",
    },
    variables: ["SECRET_KEY_BASE"],
    data: ["storage"],
    writable: ["tmp", "log"],
    adjust: (plan, project) => ({ ...withRailsJobs(plan, project), ...railsDatabase(project) }),
  },
  {
    name: "Laravel",
    file: /^artisan$/,
    packages: "assets",
    build: `${composer} && { test -e public/storage || ln -s ../storage/app/public public/storage; }`,
    ...php("public"),
    env: { ...php("public").env, APP_ENV: "production", LOG_CHANNEL: "stderr" },
    release: "php artisan migrate --force",
    data: ["storage/app"],
    writable: ["storage/framework", "storage/logs", "bootstrap/cache"],
    notes: [
      phpServer,
      {
        unless: /trustProxies\(|\$proxies\s*=/,
        text: "to generate https links behind the router, call trustProxies(at: '*') in bootstrap/app.php",
      },
    ],
  },
  {
    name: "WordPress",
    file: /^wp-login\.php$/,
    ...php("."),
    health: "/wp-login.php",
    data: ["wp-content/uploads"],
    notes: [
      phpServer,
      {
        text: "a release is read-only, so commit wp-config.php, plugins and themes instead of installing them in the dashboard; read the database password with getenv()",
      },
      {
        unless: /HTTP_X_FORWARDED_PROTO/,
        text: "for HTTPS, set $_SERVER['HTTPS'] = 'on' in wp-config.php when $_SERVER['HTTP_X_FORWARDED_PROTO'] is https",
      },
    ],
  },
  {
    name: "Spring Boot",
    ...jvm,
    text: /org\.springframework\.boot/,
    exports: { ...jvm.exports, SERVER_ADDRESS: host },
    readsForwardedFor: true,
    env: { SERVER_FORWARD_HEADERS_STRATEGY: "native", SERVER_SHUTDOWN: "graceful" },
  },
  {
    name: "Quarkus",
    ...jvm,
    text: /io\.quarkus/,
    start: (marker) => `java -jar ${isMaven(marker) ? "target" : "build"}/quarkus-app/quarkus-run.jar`,
    exports: { ...javaTemporaryFolder, QUARKUS_HTTP_PORT: "$PORT", QUARKUS_HTTP_HOST: host },
    readsForwardedFor: true,
    env: { QUARKUS_HTTP_PROXY_PROXY_ADDRESS_FORWARDING: "true" },
  },
  {
    name: "Tomcat",
    file: /^conf\/server\.xml$/,
    // The ports in server.xml are fixed, and the valve applies the router's X-Forwarded headers.
    build: `sed -i -E -e 's/(<Server port=")[0-9]+/\\1-1/' -e '/<Connector port="8080"/{' -e ':a' -e '/>/!{N;ba' -e '}' -e 's/\\saddress="[^"]*"//; s/"8080"/& address="\${address}"/' -e '}' -e 's/(<Connector port=")8080/\\1\${port}/' -e 's/(unpackWARs=")true/\\1false/' -e 's|</Host>|<Valve className="org.apache.catalina.valves.RemoteIpValve"/>&|' conf/server.xml`,
    start: `CATALINA_BASE="$PWD" CATALINA_TMPDIR="$TMPDIR" CATALINA_OPTS="-Dport=$PORT -Daddress=${host} $CATALINA_OPTS" "\${CATALINA_HOME:-/usr/share/tomcat10}/bin/catalina.sh" run`,
    readsForwardedFor: true,
    writable: ["logs", "work", "conf/Catalina"],
  },
  {
    name: "SvelteKit",
    ...dependsOn("@sveltejs/adapter-(?:node|auto)"),
    // With this, adapter-auto installs adapter-node; otherwise it builds no server.
    buildEnv: { GCP_BUILDPACKS: "1" },
    start: "node build/index.js",
    // Without these, form posts fail the check of their origin.
    env: { ...loopback, PROTOCOL_HEADER: "x-forwarded-proto", HOST_HEADER: "x-forwarded-host" },
    notes: [
      {
        unless: /adapter-node/,
        text: "to pin the version of the adapter, run: npx sv add sveltekit-adapter=adapter:node",
      },
    ],
  },
  { name: "Nuxt", ...dependsOn("nuxt"), start: "node .output/server/index.mjs", env: loopback },
  {
    name: "Astro",
    ...dependsOn("@astrojs/node"),
    start: "node dist/server/entry.mjs",
    env: loopback,
    notes: [
      {
        unless: /allowedDomains/,
        text: "list your host names in security.allowedDomains, or Astro ignores X-Forwarded-Host",
      },
    ],
  },
  {
    name: "AdonisJS",
    ...dependsOn("@adonisjs/core"),
    start: "cd build && node bin/server.js",
    env: loopback,
    adjust: (plan, project) =>
      project.read("package.json")?.includes('"@adonisjs/lucid"')
        ? { ...plan, release: "cd build && node ace.js migration:run --force", otherReleases: [] }
        : plan,
  },
  {
    name: "NestJS",
    ...dependsOn("@nestjs/core"),
    start: "node dist/main.js",
    adjust: withNestOutput,
    notes: [
      {
        unless: /trust ?proxy/i,
        text: 'for secure cookies and client addresses, call app.set("trust proxy", 1)',
      },
    ],
  },
]

/** These apply if neither package.json nor Django's files say how to start the project. */
export const others: readonly Stack[] = [
  {
    name: "FastAPI",
    file: /^[\w/]+\.py$/,
    text: /^(\w+)(?:\s*:[^=\n]+)?\s*=\s*(?:FastAPI|Starlette|Quart)\(|^(app)(?:: \w+)? = \w+\(\)(?<=\bFastAPI\([\s\S]*)/m,
    prefers: /^(\w+\/)*(main|asgi|app)\.py\n/,
    packages: "python",
    start: (marker) => `python3 -m uvicorn ${moduleOf(marker)}:${marker.name} --host ${host} --port $PORT`,
  },
  {
    name: "Flask",
    file: /^[\w/]+\.py$/,
    text: /^(\w+)(?:\s*:[^=\n]+)?\s*=\s*(?:(?:flask\.)?Flask|create_app)\(|^def (create_app)\(/m,
    prefers: /^(\w+\/)*wsgi\.py\n/,
    packages: "python",
    start: (marker) =>
      `python3 -m gunicorn '${moduleOf(marker).replace(/\.__init__$/, "")}:${marker.name.replace(/^create_app$/, "$&()")}' --threads 8 --bind ${host}:$PORT`,
    notes: [
      {
        unless: /ProxyFix/,
        text: "for client addresses behind the router, wrap the application in werkzeug's ProxyFix",
      },
    ],
  },
  {
    name: "Go",
    file: /^[\w./-]*(?<!_test)\.go$/,
    text: /^package main\b/m,
    beside: "go.mod",
    prefers:
      /^(cmd\/(server|web|api|app)\/|main\.go)|ListenAndServe|\.(Run|Start|Listen)\(.*(":|[pP]ort|[aA]ddr)/,
    build: ({ file }, given = "") =>
      `PATH=$PATH:/usr/local/go/bin go build -o ${/^(\.\/)?(bin\/)?[\w-]+/.exec(given)?.[0] ?? "immunity-server"} ${posix.dirname(`./${file}`)}`,
    start: "./immunity-server",
  },
  { name: "a JVM build", ...jvm },
  {
    name: "Rack",
    file: /^config\.ru$/,
    build: bundle,
    start: `bundle exec rackup --host ${host} --port $PORT`,
    env: { RACK_ENV: "production", BUNDLE_WITHOUT: "development:test" },
  },
  ...["public", "web", "www", "htdocs"].map((root) => ({
    name: "PHP",
    file: new RegExp(`^${root}/index\\.php$`),
    build: composer,
    ...php(root),
    notes: [phpServer],
    adjust: withComposerIfNeeded,
  })),
  {
    name: "PHP",
    file: /^index\.php$/,
    build: composer,
    adjust: withComposerIfNeeded,
    ...php("."),
    notes: [
      phpServer,
      {
        text: "committed files other than dotfiles and databases can be downloaded, and .htaccess is ignored; keep data and secrets out of the served folder",
      },
    ],
  },
]
