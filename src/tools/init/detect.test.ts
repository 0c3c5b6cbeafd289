import { describe, expect, it } from "vitest"
import { commandsFor, planFor } from "./detect.fixture.ts"
import { pipelineFile } from "./pipeline-file.ts"

const listens = 'http.createServer(answer).listen(process.env.PORT ?? 3000)\napp.get("/healthz", well)\n'

describe("a project of Node", () => {
  it("needs nothing installed or built where it has no dependencies", () => {
    const known = commandsFor({
      "package.json": { scripts: { start: "node server.js" } },
      "server.js": listens,
    })
    expect(known).toMatchObject({ start: "npm start", build: undefined, health: "/healthz", notes: [] })
  })

  it("installs by its lock file, builds by its script, and keeps what only its build needs", () => {
    const scripts = { start: "next-page start", build: "next-page build" }
    const known = commandsFor({
      "package.json": { scripts, dependencies: { "next-page": "1" }, devDependencies: { tsc: "1" } },
      "yarn.lock": "",
    })
    expect(known).toMatchObject({
      start: "npm start",
      build: "test -d node_modules || yarn install --frozen-lockfile && npm run build",
    })
  })

  it("does not build again what was built and committed, nor prepare what only its developers need", () => {
    const known = commandsFor({
      "package.json": {
        scripts: { start: "node dist/main.js", build: "bundle", prepare: "install-hooks" },
        dependencies: { express: "4" },
      },
      "package-lock.json": "{}",
      "dist/main.js": listens,
    })
    expect(known?.build).toBe(
      "test -d node_modules || { npm pkg delete scripts.prepare && npm ci --omit=dev; }",
    )
  })

  it.each([
    ["a variable of its own", "listen(process.env.SHOP_PORT || 3000)", "export SHOP_PORT=$PORT; npm start"],
    ["an option", 'program.option("--port <port>")', "npm start -- --port $PORT"],
    ["the usual variable, taken apart", "const { PORT = 1 } = process.env", "npm start"],
  ])("receives its port through %s", (_, source, start) => {
    const known = commandsFor({
      "package.json": { scripts: { start: "node server.js" } },
      "server.js": source,
    })
    expect(known).toMatchObject({ start, doubts: [] })
  })

  it("overrides the fixed port of its script", () => {
    const known = commandsFor({ "package.json": { scripts: { start: "mock -p 3000 data.json" } } })
    expect(known?.start).toBe("npm start -- -p $PORT")
  })

  it("gets a warning if it ignores PORT", () => {
    const known = commandsFor({
      "package.json": { main: "server.js" },
      "server.js": "var PORT = 3000\napp.listen(3000)",
    })
    expect(known?.doubts).toEqual([
      expect.stringContaining("always listens on 3000; change it to listen on $PORT"),
    ])
  })

  it("listens at 127.0.0.1 where it asks for localhost", () => {
    const server = (host: string) =>
      commandsFor({ "package.json": {}, "server.js": `listen(process.env.PORT, ${host})` })
    expect(server('process.env.HOST || "localhost"')?.start).toMatch(/^export HOST=.*; node server.js$/)
    expect(server('"localhost"')?.start).toBe(
      "export NODE_OPTIONS=--dns-result-order=ipv4first; node server.js",
    )
    expect(server('"0.0.0.0"')?.start).toBe("node server.js")
  })

  it("has its options handed on by npm, and all its packages, where its script is more than one command", () => {
    const known = commandsFor({
      "package.json": { scripts: { start: "compile; node server.js" }, devDependencies: { compile: "1" } },
      "package-lock.json": "{}",
      "server.js": 'program.option("--port <port>")',
    })
    expect(known?.start).toBe("npm start -- --port $PORT")
    expect(known?.build).toBe("test -d node_modules || npm ci")
  })

  it("is not read from a package.json that makes no sense", () => {
    expect(commandsFor({ "package.json": { main: 5 }, Procfile: "web: ./run $PORT" })?.start).toMatch(
      /; \.\/run \$PORT$/,
    )
  })

  it.for(["nodemon server.js", "node --watch server.js", "pm2 start server.js"])(
    "starts its server file instead of the script %j",
    (start) => {
      const known = commandsFor({ "package.json": { scripts: { start } }, "server.js": listens })
      expect(known?.start).toBe("node server.js")
    },
  )
})

it.each([
  ["its own route for that", 'app.get("/", home)\napp.get("/api/health", well)', "/api/health"],
  ["its first page", 'app.get("/", home)\napp.get("/items", items)', "/"],
  ["the first thing that it serves, where it has no first page", 'app.get("/items", items)', "/items"],
])("checks a program without /healthz at %s", (_, routes, health) => {
  const source = `listen(process.env.PORT)\n${routes}`
  expect(commandsFor({ "package.json": {}, "server.js": source })?.health).toBe(health)
})

describe("a project of another language", () => {
  it("of Python is installed beside its code and served by its own server", () => {
    const known = commandsFor({
      "requirements.txt": "fastapi\nuvicorn\n",
      "shop/main.py": 'app = FastAPI()\n\n@app.get("/items")\ndef items(): ...\n',
    })
    expect(known).toMatchObject({
      start: "python3 -m uvicorn shop.main:app --host $" + "{HOST:-127.0.0.1} --port $PORT",
      env: { PYTHONPATH: ".packages" },
      build: "test -d .packages || python3 -m pip install --target .packages -r requirements.txt",
      health: "/items",
    })
  })

  it.for([
    ["uv.lock", "", /uv export --frozen --no-dev/],
    ["poetry.lock", "", /; poetry export/],
    ["Pipfile.lock", "", /; pipenv requirements/],
    ["README", "[tool.poetry.dependencies]", /poetry lock >&2 && poetry export/],
    ["README", "dependencies = []", /uv pip compile pyproject.toml/],
  ] as const)(
    "of Python with %s and %j lets its own tool list the packages",
    ([lock, pyproject, command]) => {
      const known = commandsFor({ [lock]: "", Pipfile: "", "pyproject.toml": pyproject, "main.py": "" })
      expect(known?.build).toMatch(command)
      expect(known?.notes.join().includes("no lock file")).toBe(lock === "README")
    },
  )

  it("of Go is built from the folder of its program", () => {
    const known = commandsFor({
      "go.mod": "module shop",
      "cmd/shop/main.go":
        'package main\n\nvar port = os.Getenv("PORT")\nfunc main() { http.HandleFunc("/health", well) }',
    })
    expect(known).toMatchObject({ start: "./immunity-server", health: "/health", notes: [] })
    expect(known?.build).toMatch(/go build -o immunity-server \.\/cmd\/shop$/)
  })

  it("starts as its Procfile says", () => {
    expect(commandsFor({ Procfile: "worker: x\nweb: ruby run.rb -p $PORT\n" })?.start).toBe(
      "ruby run.rb -p $PORT",
    )
  })

  it("may be started by a script with a usual name, but by no other", () => {
    expect(commandsFor({ "start.sh": "#!/bin/sh", "deploy.sh": "#!/bin/sh" })).toMatchObject({
      start: "./start.sh",
      isConjecture: true,
    })
    expect(commandsFor({ "deploy.sh": "#!/bin/sh" })).toBeUndefined()
  })

  it("is not guessed at", () => {
    expect(commandsFor({ "README.md": "A book." })).toBeUndefined()
  })
})

const packaged = (name: string) => ({
  "package.json": { scripts: { start: "dev", build: "build" }, dependencies: { [name]: "1", vite: "8" } },
})

it.each([
  [
    "Rails",
    { "config/application.rb": "class Application < Rails::Application", ...packaged("x") },
    "rails server",
  ],
  [
    "Laravel",
    {
      artisan: "",
      "public/index.php": "",
      "package.json": { scripts: { build: "vite build" }, devDependencies: { vite: "8" } },
    },
    "-t public",
  ],
  ["WordPress", { "wp-login.php": "", "index.php": "" }, "-t ."],
  ["PHP", { "public/index.php": "" }, "-t public"],
  ["Spring Boot", { "build.gradle.kts": 'id("org.springframework.boot")' }, "build/libs"],
  ["Quarkus", { "pom.xml": "<groupId>io.quarkus</groupId>" }, "target/quarkus-app"],
  ["a JVM build", { "pom.xml": "" }, "ls -S target"],
  ["Tomcat", { "conf/server.xml": "" }, "catalina.sh"],
  ["Rack", { "config.ru": "" }, "rackup"],
  [
    "Flask",
    { "requirements.txt": "flask", "shop/__init__.py": "def create_app():" },
    "gunicorn 'shop:create_app()'",
  ],
  [
    "SvelteKit",
    {
      "package.json": {
        scripts: { build: "vite build" },
        devDependencies: { "@sveltejs/kit": "2", "@sveltejs/adapter-auto": "7", vite: "8" },
      },
    },
    "build/index.js",
  ],
  ["AdonisJS", packaged("@adonisjs/core"), "bin/server.js"],
  ["Nuxt", packaged("nuxt"), ".output/server"],
  ["Astro", packaged("@astrojs/node"), "dist/server/entry.mjs"],
  ["NestJS", packaged("@nestjs/core"), "dist/main.js"],
])("has a valid first guess for %s", (by, files, start) => {
  expect(commandsFor(files)).toMatchObject({ by, start: expect.stringContaining(start) })
})

it("keeps folders that a project reserves for uploads", () => {
  const files = {
    "package.json": {},
    "server.js": listens,
    ".gitignore": "/public/uploads/*\r\ndist\n",
    "storage/.keep": "",
    "data/seed.json": "",
  }
  expect(commandsFor(files)?.data).toEqual(["public/uploads", "storage"])
})

it("keeps a start command that the user specified", () => {
  const files = {
    "package.json": { dependencies: { x: "1" } },
    "package-lock.json": "{}",
    "server.js": listens,
  }
  expect(commandsFor(files, "node server.js --fast")).toMatchObject({
    start: "node server.js --fast",
    build: "test -d node_modules || npm ci --omit=dev",
  })
})

it("maps every Procfile line to a key or a note", () => {
  const known = commandsFor({
    "package.json": { scripts: { jobs: "node jobs.js" }, devDependencies: { knex: "3" } },
    "pnpm-lock.yaml": "",
    "server.js": listens,
    Procfile:
      "web: export A=1; node server.js\r\nrelease: knex migrate:latest\nworker: pnpm jobs\nclock: node clock.js\nconsole: node\noops",
  })
  expect(known).toMatchObject({
    build: "test -d node_modules || pnpm install --frozen-lockfile",
    start: expect.stringMatching(/export A=1; node server.js$/),
    release: "knex migrate:latest",
    programs: ["node_modules/.bin"],
    processes: [
      { name: "worker", start: "npm run jobs", isSingleton: false },
      { name: "clock", start: "node clock.js", isSingleton: true },
    ],
    notes: [expect.stringContaining("line 5 was left out"), expect.stringContaining("line 6 was left out")],
  })
})

it("runs a Procfile without a web process as a worker", () => {
  expect(commandsFor({ Procfile: "bot: ./bot" })).toMatchObject({ start: "./bot", worker: {}, processes: [] })
})

it.each([
  ["vite", "vite", 'build: { outDir: "www" }', { start: { static: "www" }, buildConfig: ["VITE_API"] }],
  ["vite", "node server.js", "", { start: "npm start" }],
  ["react-scripts", "react-scripts start", "", { start: { static: "build" } }],
  ["next", "next start", "output: 'export'", { start: { static: "out" } }],
  ["next", "next start", "// output: 'export'", { writable: [".next/cache", ".next/server"] }],
])(
  "detects how to serve %s with the start script %j and the settings %j",
  (tool, start, config, expected) => {
    const files = {
      "package.json": { scripts: { start, build: `${tool} build` }, devDependencies: { [tool]: "1" } },
      [`${tool}.config.js`]: config,
      "src/main.js": "fetch(import.meta.env.VITE_API)",
    }
    expect(commandsFor(files)).toMatchObject(expected)
  },
)

it("gives Django gunicorn, migrations, static files and a persistent SQLite database", () => {
  const known = commandsFor({
    "manage.py": "",
    "requirements.txt": "Django\n",
    "shop/wsgi.py": "",
    "shop/urls.py": "urlpatterns = [path('admin/', admin.site.urls)]",
    "shop/settings.py": `INSTALLED_APPS = []
SECRET_KEY = os.environ["SECRET_KEY"]
ALLOWED_HOSTS = [".example.com"]
DATABASES = {"default": {"NAME": BASE_DIR / "db.sqlite3"}}
STATIC_ROOT = BASE_DIR / "staticfiles"
MEDIA_ROOT = os.path.join(BASE_DIR, "media/")`,
  })
  expect(known).toMatchObject({
    start: expect.stringMatching(/^python3 -m gunicorn shop.wsgi:application --threads 8 --bind/),
    build: expect.stringMatching(
      /requirements.txt gunicorn && .* collectstatic --noinput && .*ln -sf sqlite-data.db.sqlite3 db.sqlite3$/,
    ),
    buildConfig: ["SECRET_KEY"],
    release: "python3 manage.py migrate --noinput",
    data: ["sqlite-data", "media"],
    health: "/admin/login/",
    healthHost: "example.com",
  })
})

it("runs one copy of a Celery worker that also schedules", () => {
  const start = "python manage.py check && celery -A shop worker -B"
  const known = commandsFor({
    "manage.py": "",
    "requirements.txt": "Django\n",
    Procfile: `web: gunicorn shop.wsgi\nworker: ${start}`,
  })
  expect(known?.processes).toMatchObject([{ start, isSingleton: true }])
})

it.each([
  [{ "main.py": "app = FastAPI()" }, /UVICORN_FORWARDED_ALLOW_IPS: "127.*trustedProxies: \[\]/s],
  [{ "pom.xml": "org.springframework.boot" }, /SERVER_ADDRESS=\$\{HOST:-127.*trustedProxies: \[\]/s],
  [{ "pom.xml": "io.quarkus" }, /QUARKUS_HTTP_HOST=\$\{HOST:-127.*trustedProxies: \[\]/s],
  [{ "package.json": { dependencies: { nuxt: "4" } } }, /HOST: "127/],
  [{ "package.json": { dependencies: { "@sveltejs/adapter-node": "5" } } }, /HOST: "127/],
])("lets clients of %j neither bypass the router nor choose their address", (files, expected) => {
  const known = planFor(files)
  expect(known && pipelineFile({ ...known, app: "shop", test: undefined, ports: [1, 2] })).toMatch(expected)
})

const withScripts = (scripts: object, files: object = {}) =>
  commandsFor({
    "package.json": { scripts, dependencies: { express: "5" } },
    "package-lock.json": "{}",
    "server.js": listens,
    ...files,
  })

it("runs a start script unchanged, after the project's build and migration", () => {
  const start = "npm run build && npm run migrate && node server.js"
  expect(withScripts({ start, build: "tsc", migrate: "knex migrate:latest" })).toMatchObject({
    build: "test -d node_modules || npm ci && npm run build",
    release: "npm run migrate",
    start: "npm start",
  })
})

it.each([
  [{ migrate: "node up.js", "migrate:undo": "node down.js" }, "npm run migrate"],
  [
    { "db:migrate": "knex migrate:latest", "db:migrate:prod": "knex migrate:latest" },
    "npm run db:migrate:prod",
  ],
  [{ migrate: "prisma migrate dev" }, undefined],
  [{ migrate: "npm run wipe && node up.js", wipe: "sequelize db:drop" }, undefined],
  [{ "db:push": "drizzle-kit push --force", release: "semantic-release" }, undefined],
])("takes the release command from %j", (scripts, release) => {
  expect(withScripts({ start: "node server.js", ...scripts })?.release).toBe(release)
})

it("takes no script for the server that only sets a variable", () => {
  expect(withScripts({ "start:prod": "NODE_ENV=production", start: "node server.js" })?.start).toBe(
    "npm start",
  )
})

it("never takes the address of a database for its own", () => {
  const source = 'listen(3000, process.env.DB_HOST || "localhost"); process.env.DB_PORT'
  expect(withScripts({ start: "node server.js" }, { "server.js": source })?.start).not.toContain("DB_")
})

it("runs an install hook in every build, since it may write outside the packages' folder", () => {
  expect(withScripts({ start: "node server.js", postinstall: "npm ci --prefix client" })?.build).toBe(
    "npm ci",
  )
})

it("imports a Flask package by its name, although it has a manage.py", () => {
  const known = commandsFor({
    "requirements.txt": "flask\nflask-migrate",
    "shop/__init__.py": "",
    "shop/manage.py": "from flask.cli import FlaskGroup",
    "shop/wsgi.py": "application = create_app()",
    "shop/migrations/alembic.ini": "",
    "shop/migrations/versions/1.py": "",
  })
  expect(known?.start).toContain("gunicorn 'shop.wsgi:application' --threads")
  expect(known?.release).toContain("FLASK_APP='shop.wsgi:application' ")
})

it("runs a Procfile command of Django unchanged, with the programs and settings that it expects", () => {
  const web = "python manage.py collectstatic --no-input && gunicorn shop.wsgi"
  const known = commandsFor({
    "manage.py": "",
    "requirements.txt": "django\ngunicorn",
    "shop/settings.py": "INSTALLED_APPS = []",
    Procfile: `web: ${web}`,
  })
  expect(known?.start).toMatch(
    /^export GUNICORN_CMD_ARGS="--bind=.*--threads=8.* PATH="\$PWD.\.packages.bin:/,
  )
  expect(known?.start).toContain(`; ${web}`)
  expect(known?.build).toContain(">.packages/bin/python")
})

it.each([
  ["flask\nflask-migrate", "migrations/alembic.ini", "FLASK_APP='shop:app' python3 -m flask db upgrade"],
  ["flask\nalembic", "alembic.ini", "python3 -m alembic upgrade head"],
])("migrates a project that requires %j", (requirements, settings, release) => {
  const files = {
    "requirements.txt": requirements,
    "shop.py": "app = create_app()",
    "migrations/versions/1.py": "",
  }
  expect(commandsFor({ ...files, [settings]: "" })?.release).toBe(release)
})

it("builds the Go program that serves, although another comes first", () => {
  const files = {
    "go.mod": "",
    "cmd/migrate/main.go": "package main",
    "cmd/shop/main.go": "package main\nhttp.ListenAndServe",
  }
  expect(commandsFor(files)?.build).toMatch(/\.\/cmd\/shop$/)
})

it.each([
  [{ require: { php: ">=8" }, "require-dev": { "phpunit/phpunit": "10" } }, undefined],
  [
    { require: { "twig/twig": "3" } },
    [{ run: expect.stringContaining("test -f vendor/autoload.php || composer install") }],
  ],
])("runs Composer only for the packages that %j needs in production", (composer, build) => {
  expect(planFor({ "index.php": "", "composer.json": composer })?.build).toEqual(build)
})

it("passes Yarn no setting that its later versions reject", () => {
  const known = commandsFor({ ...packaged("x"), "yarn.lock": "", ".yarnrc.yml": "" })
  expect(Object.keys(known?.buildEnv ?? {})).toEqual([
    "NODE_ENV",
    "NPM_CONFIG_INCLUDE",
    "NPM_CONFIG_PRODUCTION",
  ])
})

it("runs Composer before Laravel's assets are built", () => {
  expect(commandsFor({ artisan: "", ...packaged("x") })?.build).toMatch(/composer install.*npm run build/)
})

it("runs the jobs of a Rails application", () => {
  const rails = { "config/application.rb": "class Application < Rails::Application" }
  const puma = { "config/puma.rb": 'plugin :solid_queue if ENV["SOLID_QUEUE_IN_PUMA"]' }
  expect(commandsFor({ ...rails, ...puma, Gemfile: 'gem "solid_queue"' })?.env.SOLID_QUEUE_IN_PUMA).toBe("1")
  expect(commandsFor({ ...rails, Gemfile: 'gem "sidekiq"' })?.processes).toMatchObject([
    { start: "bundle exec sidekiq" },
  ])
})
