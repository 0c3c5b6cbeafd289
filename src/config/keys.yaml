# The description of each key of immunity.yaml, for the published schema and the reference.
# key-descriptions.ts explains the fields. After a change, run: node scripts/references.ts

version:
  about: The version of the file format.
  rollback: unused
  loses: []
  example: 1
app:
  about: The application's name, with up to 40 lowercase letters, digits and `-`. It starts with a letter.
  rollback: kept
  loses: []
  example: shop

build:
  about: How a commit becomes an artifact.
  rollback: restored
  loses: [folder]
  otherwise: the files of the commit are the artifact
  example: { command: npm ci && npm run build, network: allowed }
build.root:
  about: A folder above this file, such as the root of a workspace, that is built and released instead of the file's own. Every command and path in the file is then relative to it.
  rollback: restored
  loses: [folder]
  see: deploy/repositories.md#workspaces-and-monorepos
  default: .
  example: ../..
build.command:
  about: The command that builds the application, in a fresh checkout.
  rollback: restored
  loses: [folder]
  example: make
build.dockerfile:
  about: Builds an image from this file in `build.output`, and runs it as the Dockerfile says, on any server with Docker or Podman. Not available on Kubernetes.
  rollback: restored
  loses: [folder]
  see: platforms/containers.md#an-ordinary-dockerfile
  example: Dockerfile
build.target:
  about: The stage of `build.dockerfile` that becomes the image. Stages that it does not use are neither built nor pulled.
  rollback: restored
  loses: [folder]
  see: platforms/containers.md#the-image-build
  otherwise: the last stage
  beside: { dockerfile: Dockerfile }
  example: production
build.output:
  about: The folder that becomes the artifact.
  rollback: restored
  loses: [folder]
  default: .
  example: dist
build.network:
  about: Whether the build can use the network, as it must to download dependencies.
  rollback: restored
  loses: []
  otherwise: "`none`, or `allowed` with `compose`"
  example: allowed
build.timeout:
  about: The time after which the build fails.
  rollback: restored
  loses: []
  otherwise: "`10m`, or `30m` with `compose`"
  example: 20m
build.env:
  about: Environment variables for the build. `NODE_VERSION`, `PNPM_VERSION` and `YARN_VERSION` choose the versions of those programs.
  rollback: restored
  loses: [folder]
  see: deploy/repositories.md#the-version-of-node
  example: { NODE_ENV: production }
build.config:
  about: The configuration keys and secrets that the build receives as environment variables.
  rollback: restored
  loses: [folder]
  see: deploy/runtime-configuration.md#build-time-variables
  example: [NPM_TOKEN]
build.by:
  about: Waits for an image that CI has built, instead of building one.
  rollback: restored
  loses: [folder]
  see: platforms/containers.md#images-that-ci-builds
  example: ci

start:
  about: The command that starts an instance inside the artifact. It must listen on `$PORT`.
  rollback: restored
  loses: [unchecked]
  otherwise: required, unless the file has `static` or `build.dockerfile`
  example: node server.js

static:
  about: Serves a folder of `build.output` as a static site, in place of `start`. A folder name is short for `static.root`.
  rollback: restored
  loses: [folder]
  see: start/frameworks.md#vite-and-other-static-sites
  example: dist
static.root:
  about: The folder of the site.
  rollback: restored
  loses: []
  example: dist
static.fallback:
  about: The page that is served with status 200 in place of a missing one, or `none`.
  rollback: restored
  loses: []
  otherwise: "`index.html`, unless the site has a `404.html`"
  example: index.html
static.image:
  about: The base image, where the site runs as a container. It must have `node` on its `PATH`.
  rollback: restored
  loses: [folder]
  otherwise: "`docker.io/library/node:24-alpine`"
  example: node:24-slim

compose:
  about: Runs the containers of a Compose file, instead of `start`. It needs Docker on one server per region, and the built-in router.
  rollback: restored
  loses: [folder, service, password]
  see: deploy/compose.md
  example: { services: { web: { role: instance, port: 80 } } }
compose.files:
  about: The Compose files, of which later ones override earlier ones. They are read from each commit.
  rollback: restored
  loses: [folder, service, password]
  see: reference/compose-keys.md
  otherwise: the one file that Compose would choose, without its override
  example: [compose.yml, compose.prod.yml]
compose.services:
  about: The role of each service of those files. A role alone is short for `role`. A service without one stops the release, unless it has a profile.
  rollback: restored
  loses: [folder, service, password]
  example: { web: { role: instance, port: 80 }, db: service }
compose.services.NAME.role:
  about: An `instance` container is part of each instance, and a `worker` is a process type. A `service`, such as a database, runs once per region and outlives releases. With `none`, it runs only where `release` or `processes` names it.
  rollback: restored
  loses: [folder, service, password]
  example: instance
compose.services.NAME.port:
  about: The port at which the container receives requests. It replaces the routes of its labels. For a `service`, the port on which it listens.
  rollback: restored
  loses: [password]
  otherwise: only the routes of Traefik's labels or `VIRTUAL_HOST`
  example: 8080
compose.services.NAME.tls:
  about: Whether the container speaks TLS at that port. Caddy, and a container that mounts certbot's folder, get a private certificate.
  rollback: restored
  loses: []
  default: false
  example: true
compose.services.NAME.tls.host:
  about: The hosts that the proxy's own file names. A request for any other host is sent for the first one.
  rollback: restored
  loses: []
  otherwise: the region's own hosts
  example: shop.example.com
compose.services.NAME.tls.certificate:
  about: The path at which the container gets a private certificate.
  rollback: restored
  loses: []
  otherwise: none
  example: /etc/nginx/certs/site.crt
compose.services.NAME.tls.key:
  about: The path at which the container gets the key of that certificate.
  rollback: restored
  loses: []
  otherwise: none
  example: /etc/nginx/certs/site.key
compose.services.NAME.host:
  about: Only requests for these hosts go to the container. A star stands for any text. The region must list the host too.
  rollback: restored
  loses: [password]
  otherwise: any host
  example: "files.*"
compose.services.NAME.path:
  about: Only requests whose path begins with this go to the container.
  rollback: restored
  loses: [password]
  otherwise: any path
  example: /api
compose.services.NAME.strip:
  about: Removes `path` from a request before the container receives it.
  rollback: restored
  loses: []
  default: false
  beside: { path: /api }
  example: true
compose.services.NAME.ignoreMiddlewares:
  about: Middlewares of Traefik that the routes may run without. Any other that the router cannot apply stops the release, because it may control access.
  rollback: restored
  loses: []
  example: [security-headers]
compose.services.NAME.build:
  about: Builds the image, for a service that only names one. The path of a file is short for `dockerfile`, and that of a folder for `context`.
  rollback: restored
  loses: []
  otherwise: the build of the Compose file
  example: docker/Dockerfile.api
compose.services.NAME.build.context:
  about: The folder that is built.
  rollback: restored
  loses: []
  otherwise: the context of the Compose file, or else the root
  example: api
compose.services.NAME.build.dockerfile:
  about: The Dockerfile, by its path in the repository.
  rollback: restored
  loses: []
  otherwise: that of the Compose file, or else `Dockerfile` in the context
  example: docker/Dockerfile.api
compose.services.NAME.build.target:
  about: The stage that becomes the image.
  rollback: restored
  loses: []
  otherwise: that of the Compose file, or else the last stage
  example: production
compose.services.NAME.files:
  about: Uncommitted files that the build needs in its context. Each is the value of the configuration key `file.PATH`, with `_` for each `/`.
  rollback: restored
  loses: []
  example: [frontend/.env]
compose.services.NAME.data:
  about: Paths in the container that are kept as the region's data, besides its volumes. A mounted folder of the repository is filled from the commit once.
  rollback: restored
  loses: [folder]
  example: [/app/uploads]
compose.services.NAME.data[].file:
  about: A single file that is kept, such as a SQLite database.
  rollback: restored
  loses: [folder]
  example: /app/db.sqlite3
compose.services.NAME.writable:
  about: Paths in the container whose content belongs to one instance and is removed with it, even inside a volume.
  rollback: restored
  loses: [folder]
  example: [/app/static]
compose.services.NAME.prepare:
  about: A command that runs in each instance, in a container like this one, before this one starts.
  rollback: restored
  loses: []
  example: python manage.py collectstatic --noinput
compose.services.NAME.once:
  about: The container runs to completion while its instance starts.
  rollback: restored
  loses: []
  otherwise: "`true` if another service waits for it with `service_completed_successfully`"
  example: true
compose.services.NAME.overlap:
  about: Lets a worker of the new release start before that of the previous one has stopped.
  rollback: restored
  loses: []
  default: false
  beside: { role: worker }
  example: true
compose.services.NAME.engine:
  about: The database that a `service` runs, if the name of its image does not tell.
  rollback: restored
  loses: [service]
  otherwise: recognised by the image
  beside: { role: service }
  example: postgresql

release:
  about: The release command, which runs once per release and region before instances start. A command is short for `release.run`.
  rollback: unused
  loses: [unchecked]
  see: deploy/database-changes.md#run-migrations
  example: node migrate.js
release.run:
  about: The command. It has the application's environment, secrets and data folders.
  rollback: unused
  loses: [unchecked]
  example: node migrate.js
release.service:
  about: The service of the Compose file in whose container the command runs. Without `run`, a service with the role `none` runs its own command.
  rollback: unused
  loses: [unchecked]
  otherwise: the first instance container that has a build
  with: { compose: { services: { web: { role: instance, port: 80 } } } }
  example: web
release.atStart:
  about: With `compose`, says that the application migrates when it starts. One instance then starts in place of a command, so that `copy` can try it.
  rollback: unused
  loses: []
  with: { compose: { services: { web: { role: instance, port: 80 } } } }
  example: true
release.timeout:
  about: The time after which the command fails, from `1s` to `24h`.
  rollback: unused
  loses: []
  default: 30m
  example: 2h
release.interruptible:
  about: Whether an operator's rollback stops the command. With `false`, it does so only during an override.
  rollback: unused
  loses: []
  default: true
  see: deploy/database-changes.md#stop-a-running-migration
  example: false
release.copy:
  about: Runs the command on a copy of the SQLite and PostgreSQL databases first, and keeps a snapshot from before each migration. `init` enables it where it finds one of them.
  rollback: unused
  loses: []
  default: false
  see: deploy/migration-trials.md
  example: true
release.copy.maxSize:
  about: Of a larger database, only the schema and the small tables are tried, and no snapshot is kept.
  rollback: unused
  loses: []
  default: 2GB
  example: 10GB
release.copy.maxLock:
  about: A migration that blocks writes for longer is halted, from `100ms` to `24h`.
  rollback: unused
  loses: []
  default: 5s
  example: 30s
release.copy.snapshots:
  about: The number of snapshots that are kept of each region. Snapshots of migrations that were not tried are counted apart.
  rollback: unused
  loses: []
  default: 5
  example: 2
release.copy.keepFor:
  about: The age at which a snapshot is deleted, from `1h` to `90d`.
  rollback: unused
  loses: []
  default: 7d
  example: 30d
release.copy.bridge:
  about: Keeps the value that a migration gives to a new required column as the column's default in the database, so that the previous release can still insert rows. `init` enables it.
  rollback: unused
  loses: []
  default: false
  see: deploy/migration-trials.md#bridges
  example: true
release.copy.cutover:
  about: Stops the previous release before a migration that breaks it, and holds requests until the new one has started. With `false`, both releases run side by side.
  rollback: unused
  loses: []
  default: true
  see: deploy/migration-trials.md#cutovers
  example: false

processes:
  about: Up to 20 process types, which run from the same artifact as the web server. A command is short for `start`.
  rollback: restored
  loses: [unchecked]
  see: deploy/processes.md
  example: { worker: node worker.js }
processes.NAME.start:
  about: The command that starts the process.
  rollback: restored
  loses: [unchecked]
  example: node worker.js
processes.NAME.service:
  about: The service of the Compose file in whose container the process runs. Without `start`, it runs that service's own command.
  rollback: restored
  loses: [unchecked]
  otherwise: the container of the release command
  with: { compose: { services: { web: { role: instance, port: 80 } } } }
  example: web
processes.NAME.size:
  about: The number of instances in each region.
  rollback: restored
  loses: []
  default: 1
  example: 2
processes.NAME.strategy:
  about: Stops the previous release's process before the new one starts, so that two releases never run at the same time.
  rollback: restored
  loses: []
  otherwise: the previous process stops once the new one is healthy
  see: deploy/processes.md#singletons
  example: recreate
processes.NAME.memory:
  about: The memory limit of each instance.
  rollback: restored
  loses: []
  otherwise: "`run.memory`"
  example: 512MB
processes.NAME.drain:
  about: The time that the process has after SIGTERM to finish its work.
  rollback: restored
  loses: []
  otherwise: "`run.drain`"
  example: 10m
processes.NAME.schedule:
  about: Makes the process type a scheduled command, which has no `size`, `strategy` or `drain`. The fields are minute, hour, day, month and weekday, with `*`, lists, ranges and steps. If both day and weekday are restricted, either is enough, unless one of them begins with `*`. `@hourly`, `@daily`, `@weekly`, `@monthly` and `@yearly` also work.
  rollback: restored
  loses: []
  see: deploy/processes.md#scheduled-commands
  example: 30 3 * * Mon-Fri
processes.NAME.zone:
  about: The time zone of `schedule`.
  rollback: restored
  loses: []
  default: UTC
  example: Europe/Berlin
  beside: { schedule: "@daily" }
processes.NAME.timeout:
  about: The longest run of a scheduled command, from `1s` to `24h`. The run then gets SIGTERM, and SIGKILL two seconds later, and counts as failed.
  rollback: restored
  loses: []
  default: 1h
  example: 2h
  beside: { schedule: "@daily" }
processes.NAME.regions:
  about: The regions that run a scheduled command. Each runs it separately, on one of its servers.
  rollback: restored
  loses: []
  otherwise: the first production region
  example: [production]
  beside: { schedule: "@daily" }

services:
  about: Up to 10 servers that run beside the application, such as its database. Each region has its own, and a text is short for `engine`. It implies `run.config`.
  rollback: kept
  loses: [service, unchecked]
  see: deploy/services.md
  example: { db: "postgresql:17", cache: redis }
services.NAME.engine:
  about: "`postgresql`, `mysql`, `mariadb`, `mongodb` or `redis`, optionally with a version. Without one, the service keeps the major version with which it was created."
  rollback: kept
  loses: [service]
  example: postgresql:17
services.NAME.image:
  about: Any image. With `engine`, it must contain that engine's programs.
  rollback: kept
  loses: [service]
  otherwise: the engine's official image, or the machine's program
  see: deploy/services.md#other-images
  example: postgis/postgis:17-3.5
  beside: { engine: postgresql }
services.NAME.port:
  about: The TCP port of an image without an `engine`.
  rollback: kept
  loses: []
  example: 11211
  beside: { image: "memcached:1.6" }
services.NAME.volumes:
  about: The folders to keep of an image without an `engine`, in addition to each `VOLUME` of the image.
  rollback: kept
  loses: [service]
  example: [/meili_data]
  beside: { image: "getmeili/meilisearch:v1.12", port: 7700 }
services.NAME.env:
  about: The variables of the service itself. They may contain placeholders.
  rollback: kept
  loses: [unchecked]
  example: { MEILI_MASTER_KEY: "${password}" }
  beside: { image: "getmeili/meilisearch:v1.12", port: 7700 }
services.NAME.args:
  about: Further arguments for the server of an `engine`, or the replacement for the `CMD` of another image. They may contain placeholders.
  rollback: kept
  loses: [unchecked]
  example: [-c, max_connections=200]
  beside: { engine: postgresql }
services.NAME.variables:
  about: The variables that the application gets, with the placeholders `${url}`, `${host}`, `${port}`, `${user}`, `${password}` and `${database}`.
  rollback: restored
  loses: [unchecked]
  otherwise: "`DATABASE_URL` or `REDIS_URL`; without an `engine`, `NAME_HOST` and `NAME_PORT`"
  see: deploy/services.md#variables
  example: { MONGODB_URI: "${url}" }
  beside: { engine: mongodb }

router:
  about: The router that serves the traffic. `embedded` is the built-in one, `gateway` a Kubernetes Gateway, and `alb` an AWS Application Load Balancer.
  rollback: restored
  loses: [unchecked]
  otherwise: "`embedded`, or `alb` if the regions have `aws`"
  see: advanced.md#haproxy
  example: haproxy

gateway:
  about: Measures the traffic of a Gateway through Prometheus.
  rollback: restored
  loses: []
  otherwise: Traefik's own page of metrics
  see: platforms/kubernetes.md#through-a-gateway
  example: { preset: istio }
  with: &gateway { router: gateway }
gateway.preset:
  about: The names and labels of the request metrics.
  rollback: restored
  loses: []
  example: istio
  with: *gateway
gateway.delay:
  about: How long after its end an interval is queried.
  rollback: restored
  loses: []
  default: 15s
  example: 30s
  with: *gateway

run:
  about: How instances run.
  rollback: restored
  loses: [folder, unchecked]
  example: { config: env, memory: 512MB }
run.protocol:
  about: The protocol that instances accept. Anything but `http1` needs the built-in router.
  rollback: restored
  loses: []
  default: http1
  see: advanced.md#http2-and-grpc
  example: grpc
run.health:
  about: The health check. `none` is for an application that serves no HTTP, which is healthy while its process runs.
  rollback: restored
  loses: []
  otherwise: "`GET /healthz`, or with `build.dockerfile` the image's `HEALTHCHECK`"
  see: deploy/processes.md#an-application-without-a-port
  example: { path: /up }
run.health.path:
  about: The path that is requested. A status from 200 to 399 passes, and so does 429, except on Kubernetes and AWS.
  rollback: restored
  loses: []
  default: /healthz
  example: /up
run.health.host:
  about: The `Host` header of the request.
  rollback: restored
  loses: []
  otherwise: the instance's address
  example: shop.example.com
run.health.service:
  about: The service that a gRPC health check names.
  rollback: restored
  loses: []
  otherwise: the whole server
  example: shop.v1.Orders
  with: { run: { protocol: grpc } }
run.health.every:
  about: The interval between checks.
  rollback: restored
  loses: []
  default: 1s
  example: 5s
run.health.timeout:
  about: The time after which a check fails.
  rollback: restored
  loses: []
  default: 2s
  example: 5s
run.health.healthy:
  about: The number of consecutive passes after which an instance is healthy.
  rollback: restored
  loses: []
  default: 2
  example: 1
run.health.unhealthy:
  about: The number of consecutive failures after which an instance is unhealthy.
  rollback: restored
  loses: []
  default: 3
  example: 5
run.health.replaceAfter:
  about: How long an instance may be unhealthy before it is replaced, or `never`.
  rollback: restored
  loses: []
  otherwise: "`30s`"
  see: operate/troubleshooting.md#hung-instances
  example: 5m
run.drain:
  about: The time that requests in progress have to finish before an instance stops.
  rollback: restored
  loses: []
  default: 20s
  example: 1m
run.memory:
  about: The memory limit of an instance. Pages that its processes share count once. An instance that exceeds the limit is killed, and counts as crashed.
  rollback: restored
  loses: []
  otherwise: no limit for processes, and `1GB` for containers
  example: 512MB
run.cpus:
  about: The CPU limit of a container. It is not enforced for processes.
  rollback: restored
  loses: []
  otherwise: "`2`"
  example: 0.5
run.env:
  about: Environment variables, passed as written, so that `1.10` stays `1.10`. A name cannot start with `LD_`. Keep secrets in the runtime configuration instead.
  rollback: restored
  loses: [unchecked]
  see: deploy/runtime-configuration.md
  example: { LOG_LEVEL: info }
run.config:
  about: Passes the runtime configuration and secrets as environment variables.
  rollback: restored
  loses: [unchecked]
  otherwise: they are not in the environment
  see: deploy/runtime-configuration.md#environment-variables
  example: env
run.keep:
  about: The number of previous pools that keep running for an instant rollback.
  rollback: unused
  loses: []
  otherwise: "`1`, or `0` with `run.health: none`"
  see: operate/rolling-back.md#kept-pools
  example: 2
run.keepFor:
  about: Stops kept pools this long after the rollout has succeeded. A rollback then starts from the stored artifact, and open tabs cannot reach the previous release.
  rollback: unused
  loses: []
  otherwise: no limit
  example: 1h
run.pod:
  about: Fields of a Kubernetes pod's `spec`, plus `labels` and `annotations`. The server must allow them with `--pod-fields`.
  rollback: restored
  loses: [unchecked]
  see: platforms/kubernetes.md#fields-of-the-pod
  example: { serviceAccountName: shop }
  isForeign: true
run.data:
  about: Folders that persist across releases. With `build.dockerfile`, a path may be absolute.
  rollback: restored
  loses: [folder]
  see: deploy/data-folders.md
  example: [data, public/uploads]
run.data[].file:
  about: "With `build.dockerfile`, a single file among the code that persists, such as a SQLite database. It implies `writable: /`."
  rollback: restored
  loses: [folder]
  see: deploy/data-folders.md#a-file-among-the-code
  example: /app/db.sqlite3
  with: { build: { dockerfile: Dockerfile } }
run.writable:
  about: Folders that each instance may change. They start with the artifact's content, are removed with the instance, and must not overlap `run.data`. With `build.dockerfile`, `/` makes the whole image writable.
  rollback: restored
  loses: [folder]
  see: deploy/data-folders.md#caches-and-build-output
  example: [.next/cache]

test:
  about: A command that tests a release before it receives traffic. `$IMMUNITY_URL` reaches only the new instances. Use `tests` for several, or for options.
  rollback: unused
  loses: []
  example: npm run smoke
tests:
  about: Named tests, which run as `test` does.
  rollback: unused
  loses: []
  example: { smoke: { run: npm run smoke } }
tests.NAME.run:
  about: The command. Exit code 0 passes.
  rollback: unused
  loses: []
  example: npm run smoke
tests.NAME.timeout:
  about: The time after which the test fails.
  rollback: unused
  loses: []
  default: 5m
  example: 10m
tests.NAME.in:
  about: Runs the test in the release's image, on Kubernetes or with `build.dockerfile`.
  rollback: unused
  loses: []
  otherwise: the test runs on the server, in the files of the build
  see: platforms/containers.md#tests
  example: job

browser:
  about: Loads pages of a release in Chromium before it receives traffic.
  rollback: unused
  loses: []
  see: analysis/rehearsal.md#browser-check
  example: { pages: [/] }
browser.pages:
  about: From 1 to 20 paths.
  rollback: unused
  loses: []
  example: [/, /pricing]

explore:
  about: Uses each release and the previous one in Chromium, on empty databases, before the rollout starts. `true` is an exploration with the defaults.
  rollback: unused
  loses: []
  see: analysis/exploration.md
  example: true
explore.services:
  about: "The disposable servers to start: `postgresql`, `mysql`, `mongodb` or `redis`."
  rollback: unused
  loses: []
  see: analysis/exploration.md#give-it-a-database-and-secrets
  example: [postgresql]
explore.env:
  about: Variables that stand in for the configuration and the secrets, of which an explored release gets none.
  rollback: unused
  loses: []
  example: { SESSION_SECRET: only-for-exploring }
explore.seed:
  about: A command that runs after the release command, to create an account or content.
  rollback: unused
  loses: []
  example: node scripts/seed.js
explore.account:
  about: The account to sign in with, for an application without a sign-up.
  rollback: unused
  loses: []
  otherwise: the explorer signs up
  see: analysis/exploration.md#give-it-an-account
  example: { username: admin@example.com, password: only-for-exploring }
explore.account.username:
  about: The user name or email address. Omit it if the sign-in asks only for a password.
  rollback: unused
  loses: []
  example: admin
  beside: { password: only-for-exploring }
explore.account.password:
  about: The password that the seed command has set.
  rollback: unused
  loses: []
  example: only-for-exploring
explore.paths:
  about: Up to 20 pages to start from, besides `/`.
  rollback: unused
  loses: []
  example: [/admin/]
explore.url:
  about: The origin that the browser asks for. Its requests reach only the throwaway environment.
  rollback: unused
  loses: []
  otherwise: "`http://localhost:8080`, or HTTPS with `run.health.host` if that is another host"
  example: https://shop.example.com
explore.allow:
  about: Up to 20 other hosts that the browser may reach, such as a CDN with scripts. Never list your own API.
  rollback: unused
  loses: []
  example: [cdn.jsdelivr.net]
explore.steps:
  about: The number of pages, buttons and forms to try, from 20 to 500.
  rollback: unused
  loses: []
  default: 100
  example: 200

hooks:
  about: Calls a URL or runs a command at a stage of a release. Each hook has either `webhook` or `run`.
  rollback: unused
  loses: []
  see: deploy/regions.md#hooks
  example: { purge-cdn: { at: after-success, run: ./purge.sh } }
hooks.NAME.at:
  about: The stage. `before-build` supports only `webhook`.
  rollback: unused
  loses: []
  example: after-success
  beside: &hook { run: ./purge.sh }
hooks.NAME.webhook:
  about: A URL, or the name of one that the server stores. A 2xx response passes.
  rollback: unused
  loses: []
  example: cdn
hooks.NAME.run:
  about: A command that runs in the release's artifact. Exit code 0 passes.
  rollback: unused
  loses: []
  example: ./purge.sh
hooks.NAME.timeout:
  about: The time after which an attempt fails.
  rollback: unused
  loses: []
  otherwise: "`20s` for `webhook`, and `5m` for `run`"
  example: 2m
  beside: *hook
hooks.NAME.regions:
  about: The regions to which the hook applies.
  rollback: unused
  loses: []
  otherwise: the production regions
  example: [production]
  beside: *hook

previews:
  about: The limits and the host name of branch previews.
  rollback: kept
  loses: [password]
  see: deploy/regions.md#preview-a-branch
  example: { for: 1d, max: 10 }
previews.for:
  about: How long a preview lasts, at most `30d`.
  rollback: kept
  loses: []
  default: 3d
  example: 1d
previews.max:
  about: The number of previews that may exist at the same time.
  rollback: kept
  loses: []
  default: 5
  example: 10
previews.host:
  about: The host name of a preview, in which `*` is replaced with the branch.
  rollback: kept
  loses: []
  otherwise: a port on the server's loopback interface
  example: "*.preview.example.com"
previews.password:
  about: The name of a secret that visitors of a preview must enter as their password.
  rollback: kept
  loses: [password]
  see: deploy/host-names.md#a-password
  otherwise: the password of the first region
  example: PREVIEW_PASSWORD

regions:
  about: The stages of the pipeline, in the order in which a release passes them. Each has its own instances.
  rollback: kept
  loses: [folder, service, region, password, address, unchecked]
  see: deploy/regions.md
  example: [{ name: sandbox, listen: 8101 }, { name: production, listen: 8102, size: 2 }]
regions[].name:
  about: The region's name, in the same form as `app`.
  rollback: kept
  loses: [region, password, address]
  example: production
regions[].listen:
  about: "The address that the router listens on: `8102` or `localhost:8102` for loopback, `:8102` for all interfaces, or `IP:PORT`."
  rollback: kept
  loses: [address]
  otherwise: "required, unless the region has `host` or the file has `run.health: none`"
  example: ":8102"
regions[].host:
  about: One or more host names on ports 80 and 443, in addition to `listen` or in its place. `*` stands for one label.
  rollback: kept
  loses: [address]
  see: deploy/host-names.md
  example: [shop.example.com, "*.shop.example.com"]
regions[].redirect:
  about: Host names that are redirected to the first name in `host`, with their path and query, such as `www` or an old domain.
  rollback: kept
  loses: [address]
  see: deploy/host-names.md#redirects
  beside: { host: shop.example.com }
  example: [www.shop.example.com]
regions[].paths:
  about: Path prefixes of this region's addresses that other applications serve. An administrator must share each of them with this application.
  rollback: kept
  loses: [address, unchecked]
  see: deploy/host-names.md#paths
  example: { /api: shop-api }
regions[].paths.NAME.app:
  about: The application that serves the path.
  rollback: kept
  loses: [unchecked]
  example: shop-api
regions[].paths.NAME.region:
  about: The region of that application.
  rollback: kept
  loses: [unchecked]
  otherwise: the name of this region
  example: eu
regions[].paths.NAME.strip:
  about: Removes the prefix from the path, and sends it in `X-Forwarded-Prefix`.
  rollback: kept
  loses: []
  default: false
  example: true
regions[].password:
  about: The name of a secret that visitors must enter as their password.
  rollback: kept
  loses: [password]
  see: deploy/host-names.md#a-password
  region: sandbox
  example: SANDBOX_PASSWORD
regions[].servers:
  about: The joined servers that run the region's instances. `local` is the control plane's machine.
  rollback: restored
  loses: [folder, service]
  default: [local]
  see: platforms/several-servers.md
  example: [a, b]
regions[].routers:
  about: The servers of the region that run a router.
  rollback: kept
  loses: [address]
  otherwise: the control plane's machine
  see: platforms/several-servers.md#several-routers
  example: [a, b]
  beside: { servers: [a, b] }
regions[].trustedProxies:
  about: The IP addresses and ranges of load balancers whose forwarding headers are accepted.
  rollback: kept
  loses: []
  see: deploy/host-names.md#behind-a-load-balancer
  example: [10.0.0.0/24]
regions[].size:
  about: The number of instances.
  rollback: kept
  loses: []
  otherwise: one for each of `servers`
  example: 3
regions[].aws:
  about: Runs the region as Auto Scaling groups behind an Application Load Balancer.
  rollback: restored
  loses: [unchecked]
  see: platforms/aws.md
  example: { launchTemplate: shop, subnets: [subnet-0a1b2c3d], rule: &rule "arn:aws:elasticloadbalancing:eu-west-1:123456789012:listener-rule/app/shop/1a/2b/3c" }
regions[].aws.region:
  about: The AWS Region of an application without a rule.
  rollback: restored
  loses: [unchecked]
  otherwise: the Region of `rule`
  example: eu-west-1
  with: { run: { health: none } }
regions[].aws.launchTemplate:
  about: The name or ID of your launch template.
  rollback: restored
  loses: [unchecked]
  example: shop
  beside: &aws { rule: *rule }
regions[].aws.launchTemplateVersion:
  about: The version of the launch template. Set it to make each change of the template a commit.
  rollback: restored
  loses: [unchecked]
  otherwise: the template's default version
  example: 4
  beside: *aws
regions[].aws.instanceType:
  about: The instance type.
  rollback: restored
  loses: []
  otherwise: that of the launch template
  example: m7i.large
  beside: *aws
regions[].aws.subnets:
  about: Subnets in Availability Zones that the load balancer serves.
  rollback: restored
  loses: []
  example: [subnet-0a1b2c3d]
  beside: *aws
regions[].aws.rule:
  about: The ARN of the listener rule that Immunity controls.
  rollback: restored
  loses: [unchecked]
  otherwise: "required, unless the file has `run.health: none`"
  example: *rule
regions[].aws.port:
  about: The port that the application receives as `PORT`.
  rollback: restored
  loses: []
  default: 8080
  example: 3000
  beside: *aws
regions[].aws.healthCodes:
  about: The HTTP statuses that pass the load balancer's health check, as a range or as a list such as `"200,204"`.
  rollback: restored
  loses: []
  otherwise: "`200-399`"
  example: 200-299
  beside: *aws
regions[].aws.stickiness:
  about: How long a client stays on one release while the traffic is split.
  rollback: restored
  loses: []
  example: 1h
  beside: *aws
regions[].aws.metricsDelay:
  about: How long after the end of a minute its metrics are read.
  rollback: restored
  loses: []
  default: 3m
  example: 4m
  beside: *aws
regions[].aws.tags:
  about: Tags that are added to every resource.
  rollback: restored
  loses: []
  example: { team: checkout }
  beside: *aws
regions[].autoscale:
  about: Scales the region between `size` and `max`, on Kubernetes or AWS.
  rollback: restored
  loses: []
  see: platforms/kubernetes.md#autoscaling
  example: { max: 20, cpu: 70% }
  with: &cpus { run: { cpus: 0.5 } }
regions[].autoscale.max:
  about: The largest number of instances.
  rollback: restored
  loses: []
  example: 20
  with: *cpus
regions[].autoscale.cpu:
  about: The CPU utilization to aim for. On Kubernetes, it is that of the application's container, relative to `run.cpus`.
  rollback: restored
  loses: []
  example: 70%
  with: *cpus
regions[].autoscale.metrics:
  about: Further metrics, as a HorizontalPodAutoscaler writes them.
  rollback: restored
  loses: []
  example: [{ type: External, external: { metric: { name: queue }, target: { type: AverageValue, averageValue: "30" } } }]
regions[].autoscale.behavior:
  about: The `behavior` of a HorizontalPodAutoscaler.
  rollback: restored
  loses: []
  example: { scaleDown: { stabilizationWindowSeconds: 600 } }
  with: *cpus
regions[].traffic:
  about: Whether the region serves production traffic. Releases are compared, baked and watched there by default.
  rollback: restored
  loses: [unchecked]
  otherwise: production from the first gate onward. If no region has a gate or sets `production`, the last region is production
  example: none
regions[].tests:
  about: The names of the tests that run in this region. The browser check is named `browser`.
  rollback: unused
  loses: []
  otherwise: all tests
  example: [smoke]
  with: { tests: { smoke: { run: npm run smoke } } }
regions[].gate:
  about: Requires an approval before a rollout starts in the region. `button` is a gate with the defaults.
  rollback: unused
  loses: []
  see: deploy/regions.md#require-an-approval
  example: button
regions[].gate.type:
  about: The kind of gate. There is only one.
  rollback: unused
  loses: []
  default: button
  example: button
regions[].gate.expires:
  about: How long a rollout waits for its approval.
  rollback: unused
  loses: []
  default: 24h
  example: 4h
regions[].gate.notAuthor:
  about: Requires an approver who is not an author of the release.
  rollback: unused
  loses: []
  default: false
  see: operate/users.md#require-a-second-persons-approval
  example: true
regions[].gate.when:
  about: "`changed` needs no approval for a release whose exploration was complete and found no difference."
  rollback: unused
  loses: []
  default: always
  see: analysis/exploration.md#ask-only-when-something-changed
  example: changed
  with: { explore: true }
regions[].mirror:
  about: Sends copies of another region's GET and HEAD requests to a new release here, and discards the responses. A region's name is short for `mirror.from`.
  rollback: unused
  loses: []
  see: advanced.md#mirror-production-traffic
  example: production
  region: sandbox
regions[].mirror.from:
  about: The region whose requests are copied.
  rollback: unused
  loses: []
  example: production
  region: sandbox
regions[].mirror.sample:
  about: The share of the requests that is copied.
  rollback: unused
  loses: []
  default: 100%
  example: 10%
  region: sandbox
regions[].mirror.timeout:
  about: The time after which a copy is abandoned.
  rollback: unused
  loses: []
  default: 2s
  example: 1s
  region: sandbox
regions[].mirror.deny:
  about: Paths that are never copied or rehearsed, in addition to those for signing out and unsubscribing.
  rollback: unused
  loses: []
  example: ["/once/*"]
  region: sandbox
regions[].mirror.headers:
  about: Further request headers that a copy carries. Credentials are not allowed.
  rollback: unused
  loses: []
  example: [x-tenant]
  region: sandbox
regions[].compare:
  about: The baseline and the duration of the analysis. `none` deploys without one.
  rollback: unused
  loses: []
  otherwise: production regions and those with `mirror` are compared
  see: concepts/analysis.md
  example: { for: 10m }
regions[].compare.to:
  about: The baseline. `previous` and `peers` both mean this region's previous release. The name of another region uses that region's stable pool during traffic steps, unless it is the mirror's source, serves nothing or already runs this release. The rollout holds if only the canary has traffic.
  rollback: unused
  loses: []
  otherwise: the mirrored region if there is one, and otherwise the previous release
  example: previous
regions[].compare.for:
  about: The length of each step's analysis. Without the `endpoints` signal, a hanging request may count only after `timeouts.response`, so choose a longer time than that.
  rollback: unused
  loses: []
  otherwise: at most `5m`; the step ends once its evidence suffices
  see: concepts/analysis.md#too-little-traffic-to-tell
  example: 10m
regions[].compare.warmup:
  about: The least time that cold instances get before their latency counts.
  rollback: unused
  loses: []
  default: 10s
  see: analysis/signals.md#cold-instances
  example: 30s
regions[].compare.minSamples:
  about: The number of samples that a metric needs for a verdict. If you write it, steps do not end early.
  rollback: unused
  loses: []
  otherwise: "`100`"
  example: 500
regions[].compare.extensions:
  about: How often an inconclusive analysis is extended.
  rollback: unused
  loses: []
  default: 3
  example: 1
regions[].compare.undecided:
  about: The outcome of an inconclusive analysis. `approve` waits for an operator.
  rollback: unused
  loses: []
  otherwise: the release advances if its possible harm is small
  see: concepts/analysis.md#too-little-traffic-to-tell
  example: approve
regions[].compare.undecided.harm:
  about: The number of additional failures per minute that an inconclusive release may cause.
  rollback: unused
  loses: []
  example: 20/min
regions[].compare.noDataTimeout:
  about: How long a rollout waits for a metric without data, before its traffic returns to the previous release.
  rollback: unused
  loses: []
  default: 10m
  example: 5m
regions[].strategy:
  about: How the traffic moves to a new release.
  rollback: unused
  loses: []
  otherwise: "`canary` if the region has `canary` or `ramp`, `one-at-a-time` in production, and `blue-green` elsewhere"
  see: deploy/regions.md#choose-a-strategy
  example: immutable
regions[].canary:
  about: The traffic weights of the steps. They increase, and end at `100%`. `5%` is short for `[5%, 100%]`.
  rollback: unused
  loses: []
  example: [5%, 25%, 100%]
regions[].ramp:
  about: Raises the weight as fast as the evidence allows, in place of `canary`. `adaptive` is short for a `harm` of `5/min`.
  rollback: unused
  loses: []
  see: advanced.md#adaptive-ramp
  example: adaptive
regions[].ramp.harm:
  about: The number of additional failures per minute that you accept while the analysis is inconclusive.
  rollback: unused
  loses: []
  example: 20/min
regions[].pause:
  about: A wait after each step.
  rollback: unused
  loses: []
  default: 0s
  example: 1m
regions[].bake:
  about: How long a release is still analyzed after its last step.
  rollback: unused
  loses: []
  otherwise: at most `5m` in production, until the evidence suffices, and `0s` elsewhere
  see: concepts/analysis.md#too-little-traffic-to-tell
  example: 30m
regions[].watch:
  about: How long a release is watched for late faults after its rollout, at most `23h`.
  rollback: unused
  loses: []
  otherwise: "`12h` in production, and `0s` elsewhere"
  see: analysis/watching.md#after-a-rollout
  example: 2h
regions[].holdback:
  about: Keeps no instance of the previous release in service during the bake.
  rollback: unused
  loses: []
  otherwise: one old instance serves as the baseline, if the region has at least two and its strategy is not `blue-green` or `recreate`
  example: none
regions[].deadline:
  about: The time that new instances have to become healthy.
  rollback: unused
  loses: []
  otherwise: "`5m`, or `10m` on AWS"
  example: 10m
regions[].sticky:
  about: "`sessions` keeps each session on its instance. The other values keep a client on one release by a key: its address, a cookie or a header."
  rollback: restored
  loses: []
  default: none
  see: deploy/sessions.md#sessions-held-in-memory
  example: sessions
regions[].sticky.cookie:
  about: The cookie whose value chooses the release.
  rollback: restored
  loses: []
  otherwise: one of `cookie`, `header` and `by` is required
  see: deploy/sessions.md#choose-the-release-by-a-key
  example: user
regions[].sticky.header:
  about: The header whose value chooses the release.
  rollback: restored
  loses: []
  otherwise: one of `cookie`, `header` and `by` is required
  example: x-user
regions[].sticky.by:
  about: Chooses the release by the client's address.
  rollback: restored
  loses: []
  otherwise: one of `cookie`, `header` and `by` is required
  example: address
regions[].sticky.first:
  about: Up to 500 keys that receive a new release from its first step.
  rollback: restored
  loses: []
  example: [anna, u-4711]
  beside: &sticky { cookie: user }
regions[].sticky.selection:
  about: The function that assigns keys to releases. `sha256` matches HAProxy, so clients stay on their release when a region changes its router.
  rollback: restored
  loses: []
  otherwise: "`hash`"
  example: sha256
  beside: *sticky
regions[].sticky.instance:
  about: Also keeps the clients of a key on one instance. Some of them move when instances are added, removed or unhealthy.
  rollback: restored
  loses: []
  default: false
  example: true
  beside: *sticky
regions[].holdRequests:
  about: At a traffic switch, queues new requests for up to this long while those in progress finish, so that two releases do not respond at the same time. At most `3s`. HAProxy needs Lua for this.
  rollback: restored
  loses: []
  example: 200ms
regions[].major:
  about: Starts a major change with 5% of the traffic. A change is major if it has 100 files or 10 commits, or changes dependencies or shared data.
  rollback: unused
  loses: []
  example: slower
regions[].failures:
  about: Turns off planned failures and `maxAge` in this region.
  rollback: restored
  loses: []
  otherwise: the top-level keys apply
  example: false

metrics:
  about: The metrics that are compared. `http` stands for the default ones, and `none` turns them off.
  rollback: unused
  loses: []
  default: http
  see: analysis/metrics.md
  example: { list: { orders: { endpoint: POST /checkout } } }
metrics.http:
  about: Whether the default metrics are compared beside those of `metrics.list`.
  rollback: unused
  loses: []
  default: true
  see: analysis/metrics.md#default-metrics
  example: false
  beside: { list: { orders: { source: push, kind: events, worse: down } } }
metrics.sources:
  about: Named sources of metrics. `proxy`, `push` and `log` need no entry.
  rollback: unused
  loses: []
  see: analysis/metrics.md#sources
  example: { monitoring: { type: prometheus, url: "http://prometheus:9090" } }
metrics.sources.NAME.type:
  about: The kind of system.
  rollback: unused
  loses: []
  example: scrape
metrics.sources.NAME.url:
  about: The system's address. For `json`, it contains `${instance}` or `${address}`.
  rollback: unused
  loses: []
  otherwise: required, except for `scrape`, `log` and `push`
  example: http://prometheus:9090
  beside: { type: prometheus }
metrics.sources.NAME.path:
  about: For `scrape`, the path of each instance's page of metrics.
  rollback: unused
  loses: []
  default: /metrics
  example: /internal/metrics
metrics.sources.NAME.port:
  about: For `scrape`, reads the separate port that each instance receives in this variable.
  rollback: unused
  loses: []
  otherwise: the port of the application
  example: METRICS_PORT
metrics.sources.NAME.time:
  about: For `json`, the path of the response's timestamp, by which stale values are detected.
  rollback: unused
  loses: []
  example: data.0.at
  beside: { type: json, url: "http://${address}/stats" }
metrics.sources.NAME.database:
  about: For `influxdb`, the database.
  rollback: unused
  loses: []
  otherwise: required for `influxdb`
  example: shop
  beside: { type: influxdb, url: "http://influxdb:8086" }
metrics.sources.NAME.account:
  about: For `newrelic`, the account's ID.
  rollback: unused
  loses: []
  otherwise: required for `newrelic`
  example: 1234567
  beside: { type: newrelic, url: "https://api.newrelic.com", key: newrelic }
metrics.sources.NAME.key:
  about: The name of credentials that the server stores.
  rollback: unused
  loses: []
  otherwise: required for `datadog` and `newrelic`
  see: analysis/metrics.md#keys-of-sources
  example: prometheus
  beside: &prometheus { type: prometheus, url: "http://prometheus:9090" }
metrics.sources.NAME.tenant:
  about: For `prometheus` and `graphite`, the value of the `X-Scope-OrgID` header.
  rollback: unused
  loses: []
  example: team-a
  beside: *prometheus
metrics.sources.NAME.delay:
  about: The system's ingestion lag. Each interval is queried this long after its end.
  rollback: unused
  loses: []
  otherwise: "`10s` for `graphite`, `20s` for `influxdb`, `30s` for `datadog`, `60s` for `newrelic` and `3m` for `cloudwatch`"
  example: 30s
  beside: { type: graphite, url: "http://graphite:8080" }
metrics.sources.NAME.every:
  about: The polling interval.
  rollback: unused
  loses: []
  otherwise: "`1m` for systems with a `delay`, and `5s` for the others"
  example: 60s
  beside: *prometheus
metrics.list:
  about: Your own metrics by name. The name of a default metric changes that metric, and the name of a signal replaces the signal.
  rollback: unused
  loses: []
  example: { error_rate: { max: 5% } }
metrics.list.NAME.source:
  about: The name of a source. `proxy` is the router's counters.
  rollback: unused
  loses: []
  otherwise: "`proxy`"
  example: push
metrics.list.NAME.endpoint:
  about: Makes the metric the share of visitors who succeed at this endpoint. It can then have only `critical`, `worse` and `tolerate`.
  rollback: unused
  loses: []
  see: analysis/metrics.md#business-metrics
  example: POST /checkout
metrics.list.NAME.kind:
  about: How the values are compared. Only `prometheus`, `scrape`, `push` and the router provide `latency-quantile`, and `log` provides only `events`.
  rollback: unused
  loses: []
  otherwise: "`error-proportion` from the router, and `gauge` from other sources"
  example: events
  beside: &push { source: push }
metrics.list.NAME.query:
  about: The query, in the source's language. For `error-proportion`, it counts all cases.
  rollback: unused
  loses: []
  otherwise: required, except for the router and `push`
  example: payment * failed
  beside: { source: log, kind: events }
metrics.list.NAME.bad:
  about: For `error-proportion`, the query that counts the failed cases.
  rollback: unused
  loses: []
  example: orders_total{ok="no"}
  beside: { source: pages, kind: error-proportion, query: orders_total }
  with: &pages { metrics: { sources: { pages: { type: scrape } } } }
metrics.list.NAME.unit:
  about: The unit of the source's values.
  rollback: unused
  loses: []
  otherwise: taken from the name of the series
  example: ms
  beside: { source: pages, kind: latency-quantile, query: order_duration, q: 0.95 }
  with: *pages
metrics.list.NAME.q:
  about: For `latency-quantile`, the quantile, between 0 and 1.
  rollback: unused
  loses: []
  example: 0.95
  beside: { source: push, kind: latency-quantile }
metrics.list.NAME.worse:
  about: The direction of a regression.
  rollback: unused
  loses: []
  otherwise: "`up`, or `down` with `endpoint`"
  example: down
  beside: &events { source: push, kind: events }
metrics.list.NAME.per:
  about: Compares events per instance-minute, as background jobs need.
  rollback: unused
  loses: []
  otherwise: events are compared per request
  example: time
  beside: *events
metrics.list.NAME.critical:
  about: Whether a regression in this metric alone causes a rollback instead of a halt.
  rollback: unused
  loses: []
  default: false
  example: true
  beside: { endpoint: POST /checkout }
metrics.list.NAME.tolerate:
  about: The allowed difference from the baseline. A relative and an absolute amount in a list add up.
  rollback: unused
  loses: []
  default: 20%
  example: [10%, 30MB]
  beside: *push
metrics.list.NAME.max:
  about: An absolute upper limit, with a unit or as a bare number. It also applies without a baseline.
  rollback: unused
  loses: []
  example: 500ms
  beside: { source: push, kind: latency-quantile, q: 0.95 }
metrics.list.NAME.min:
  about: An absolute lower limit. Not available for latency.
  rollback: unused
  loses: []
  example: 10
  beside: { source: push, worse: down }

signals:
  about: Turns default signals on or off. `none` turns off all of them.
  rollback: unused
  loses: []
  otherwise: "all are on, except with `metrics: none`, `metrics.http: false` or Kayenta's judge"
  see: analysis/signals.md
  example: { cpu_usage: false }

accept:
  about: Findings that are intended, and therefore do not halt a release.
  rollback: unused
  loses: []
  see: analysis/intended-changes.md
  example: ["GET /legacy/:id status", migration data orders.note]
responses:
  about: Rehearsals, and the comparison of mirrored responses.
  rollback: unused
  loses: []
  example: { rehearse: true }
responses.paths:
  about: Further GET requests for rehearsals and for the comparison of responses.
  rollback: unused
  loses: []
  see: advanced.md#compare-the-responses
  example: [/api/items]
  beside: &rehearse { rehearse: true }
responses.accept:
  about: The older name of `accept`. If a region has a mirror, it also turns on the comparison of responses.
  rollback: unused
  loses: []
  see: analysis/intended-changes.md
  example: ["GET /legacy/:id status"]
responses.every:
  about: The interval between rounds of the comparison of responses.
  rollback: unused
  loses: []
  default: 2s
  example: 5s
  with: { regions: [{ name: sandbox, listen: 8101, mirror: production }, { name: production, listen: 8102 }] }
responses.rehearse:
  about: Sends the same safe requests to the previous and the new release before the first user arrives.
  rollback: unused
  loses: []
  otherwise: "`false`; `immunity init` writes `true`"
  see: analysis/rehearsal.md
  example: true
responses.deny:
  about: Paths, optionally with a query, that a rehearsal never requests, and that are never repeated after a failure.
  rollback: unused
  loses: []
  example: ["/reports/*"]
  beside: *rehearse

judge:
  about: The statistical method. `kayenta` is for teams that are migrating from Spinnaker.
  rollback: unused
  loses: []
  default: sequential
  see: advanced.md#keep-kayentas-judge
  example: kayenta
judge.type:
  about: Selects Kayenta's judge, with the following options.
  rollback: unused
  loses: []
  example: kayenta
judge.pass:
  about: The score from which every metric is ok.
  rollback: unused
  loses: []
  default: 95
  example: 90
judge.marginal:
  about: The score below which the failed metrics are worse, and critical. Between the two scores, they are inconclusive.
  rollback: unused
  loses: []
  default: 75
  example: 60
judge.groups:
  about: The percentage of the score that each group has.
  rollback: unused
  loses: []
  otherwise: groups without a percentage share the remainder
  example: { errors: 60 }
  beside: { metrics: { error_rate: { groups: [errors] } } }
judge.metrics:
  about: Kayenta's options for each metric, by name.
  rollback: unused
  loses: []
  example: { error_rate: { direction: increase } }
judge.metrics.NAME.groups:
  about: The groups to which the metric belongs.
  rollback: unused
  loses: []
  otherwise: "`[all]`"
  example: [errors]
judge.metrics.NAME.direction:
  about: The direction of a change that fails the metric.
  rollback: unused
  loses: []
  otherwise: the metric's `worse`
  example: either
judge.metrics.NAME.nan:
  about: Whether a missing point is removed or replaced with zero.
  rollback: unused
  loses: []
  otherwise: "`remove`"
  example: replace
judge.metrics.NAME.mustHaveData:
  about: Whether the metric fails when it has no points.
  rollback: unused
  loses: []
  otherwise: "`false`"
  example: true
judge.metrics.NAME.outliers:
  about: Removes points that lie this many interquartile ranges beyond the quartiles.
  rollback: unused
  loses: []
  otherwise: outliers are kept
  example: 3
judge.metrics.NAME.effect:
  about: The measure of the effect size, which is the ratio of the means or the common language effect size.
  rollback: unused
  loses: []
  otherwise: "`meanRatio`"
  example: cles
judge.metrics.NAME.allowedIncrease:
  about: The effect size that an increase needs to fail the metric.
  rollback: unused
  loses: []
  otherwise: the metric's `tolerate`
  example: 1.1
judge.metrics.NAME.allowedDecrease:
  about: The effect size that a decrease needs to fail the metric.
  rollback: unused
  loses: []
  otherwise: the metric's `tolerate`
  example: 0.9
  beside: &either { direction: either }
judge.metrics.NAME.criticalIncrease:
  about: The effect size from which an increase of a critical metric fails the whole analysis.
  rollback: unused
  loses: []
  otherwise: any increase that fails the metric
  example: 2
judge.metrics.NAME.criticalDecrease:
  about: The effect size from which a decrease of a critical metric fails the whole analysis.
  rollback: unused
  loses: []
  otherwise: any decrease that fails the metric
  example: 0.5
  beside: *either
judge.metrics.NAME.muted:
  about: Whether the metric is left out of the score.
  rollback: unused
  loses: []
  otherwise: "`false`"
  example: true

decisions:
  about: The rules that turn verdicts into actions. They replace the default table.
  rollback: unused
  loses: []
  otherwise: the default table
  see: advanced.md#write-your-own-decision-table
  example: { default: hold, rules: &rules [{ id: pass, when: { all: ok }, then: advance }] }
decisions.policy:
  about: How matching rules are combined. The most cautious one wins, and there is no other choice.
  rollback: unused
  loses: []
  default: priority
  example: priority
decisions.default:
  about: The action if no rule matches.
  rollback: unused
  loses: []
  default: hold
  example: halt
decisions.rules:
  about: The rules.
  rollback: unused
  loses: []
  example: *rules
decisions.rules[].id:
  about: A unique name, which explanations quote.
  rollback: unused
  loses: []
  example: stop
decisions.rules[].when:
  about: The conditions. The rule matches if all of them hold.
  rollback: unused
  loses: []
  example: { any: worse }
decisions.rules[].when.critical:
  about: A critical metric has this verdict.
  rollback: unused
  loses: []
  example: worse
decisions.rules[].when.any:
  about: At least `count` metrics have this verdict.
  rollback: unused
  loses: []
  example: worse
decisions.rules[].when.count:
  about: The number of metrics that `any` requires.
  rollback: unused
  loses: []
  otherwise: "`1`"
  example: 2
  beside: { any: worse }
decisions.rules[].when.all:
  about: Every metric has this verdict.
  rollback: unused
  loses: []
  example: nodata
decisions.rules[].when.metric:
  about: The named metrics have these verdicts.
  rollback: unused
  loses: []
  example: { error_rate: worse }
decisions.rules[].when.monitoring:
  about: Whether the sources of metrics work.
  rollback: unused
  loses: []
  example: broken
decisions.rules[].when.baseline:
  about: Whether the baseline is healthy.
  rollback: unused
  loses: []
  example: bad
decisions.rules[].when.probes:
  about: Whether the new instances keep running and pass their health checks.
  rollback: unused
  loses: []
  example: failing
decisions.rules[].when.reversible:
  about: Whether the release can be rolled back.
  rollback: unused
  loses: []
  example: false
  beside: { any: worse }
decisions.rules[].then:
  about: The action. `restrict` halts the release for everybody except the users in `sticky.first`.
  rollback: unused
  loses: []
  example: halt
decisions.rules[].because:
  about: The reason that the status and notifications give.
  rollback: unused
  loses: []
  example: a metric is worse

autonomy:
  about: Whether decisions are applied automatically. `manual` waits for an operator. `dry-run` only records the action, and the rollout continues according to `advance`.
  rollback: unused
  loses: []
  otherwise: every action is `auto`
  see: advanced.md#automate-in-stages
  example: { default: dry-run }
autonomy.default:
  about: The mode of every action that has none of its own.
  rollback: unused
  loses: []
  default: auto
  example: manual
autonomy.advance:
  about: The mode of advancing to the next step.
  rollback: unused
  loses: []
  otherwise: "`autonomy.default`"
  example: manual
autonomy.halt:
  about: The mode of halting.
  rollback: unused
  loses: []
  otherwise: "`autonomy.default`"
  example: manual
autonomy.rollback:
  about: The mode of rolling back.
  rollback: unused
  loses: []
  otherwise: "`autonomy.default`"
  example: manual
autonomy.earned:
  about: Once operators have agreed with a `manual` action more often than `agreement`, `propose` suggests automating it and `automatic` does so. A pinned `autonomy` has the effect of `never`.
  rollback: unused
  loses: []
  default: propose
  example: automatic
  beside: &manual { default: manual }
autonomy.agreement:
  about: The share of decisions with which operators must agree.
  rollback: unused
  loses: []
  otherwise: "`60%`, or `90%` for `advance`"
  example: 95%
  beside: *manual
autonomy.regions:
  about: Modes for single regions, by name.
  rollback: unused
  loses: []
  example: { production: { advance: manual } }
autonomy.regions.NAME.advance:
  about: The mode of advancing in this region.
  rollback: unused
  loses: []
  otherwise: "`autonomy.advance`"
  example: manual
autonomy.regions.NAME.halt:
  about: The mode of halting in this region.
  rollback: unused
  loses: []
  otherwise: "`autonomy.halt`"
  example: manual
autonomy.regions.NAME.rollback:
  about: The mode of rolling back in this region.
  rollback: unused
  loses: []
  otherwise: "`autonomy.rollback`"
  example: manual

rollback:
  about: The limits of automatic rollbacks.
  rollback: unused
  loses: []
  example: { scope: region }
rollback.irreversible:
  about: File globs. A failing commit that changes a matching file is halted instead of rolled back.
  rollback: unused
  loses: []
  see: deploy/database-changes.md#effect-on-rollouts
  example: ["db/drop/**"]
rollback.scope:
  about: Whether all `production` regions are rolled back together, or only the affected `region`.
  rollback: unused
  loses: []
  default: production
  example: region

migrations:
  about: Declares the files that change a database or other state that releases share.
  rollback: unused
  loses: []
  see: deploy/database-changes.md#declare-what-releases-share
  example: { paths: ["db/migrate/**"], window: 24h }
migrations.paths:
  about: Globs of every file that changes shared state.
  rollback: unused
  loses: []
  example: ["db/migrate/**"]
migrations.contract:
  about: Globs of the migrations that remove something. They wait while an older release is kept for rollback.
  rollback: unused
  loses: []
  example: ["db/migrate/*_contract_*"]
  beside: { window: 24h }
migrations.window:
  about: How long a rollback must remain possible.
  rollback: unused
  loses: []
  otherwise: as long as the previous release is kept
  example: 24h
migrations.shared:
  about: Notes for operators on how the releases stay compatible.
  rollback: unused
  loses: []
  example: [columns are only added]

lock:
  about: How a failure locks deployments.
  rollback: unused
  loses: []
  see: operate/troubleshooting.md#blockers
  example: { scope: region }
lock.on:
  about: The actions that lock deployments.
  rollback: unused
  loses: []
  default: [halt, rollback]
  example: [rollback]
lock.scope:
  about: Whether a lock applies to the whole application, to its `production` regions so that a fix is still tested in the others, or only to the region that failed.
  rollback: unused
  loses: []
  default: app
  example: production
lock.preventiveAction:
  about: Whether an operator must name a preventive action, with `--preventive`, to release a lock.
  rollback: unused
  loses: []
  default: false
  example: true

drift:
  about: Whether an instance that was modified after its start is replaced, or only reported.
  rollback: restored
  loses: []
  default: replace
  see: platforms/containers.md#drift
  example: report

surge:
  about: Limits the extra instance time that a release uses.
  rollback: unused
  loses: []
  see: advanced.md#limit-the-cost-of-a-release
  example: { budget: 2h }
surge.budget:
  about: The running time of extra instances, over all regions.
  rollback: unused
  loses: []
  example: 2h
surge.then:
  about: Once the budget is spent, `release` stops the kept pools, and `approve` waits for an operator before the next region.
  rollback: unused
  loses: []
  default: release
  example: approve

failures:
  about: Stops one instance of each region regularly, to check that the application survives it.
  rollback: restored
  loses: []
  see: advanced.md#planned-failures-and-drills
  example: { every: 24h }
  with: &two { regions: [{ name: production, listen: 8102, size: 2 }] }
failures.every:
  about: The interval between failures.
  rollback: restored
  loses: []
  example: 24h
  with: *two
failures.between:
  about: The hours in which a failure may begin.
  rollback: restored
  loses: []
  otherwise: any time
  example: 09:00-16:00
  with: *two
failures.days:
  about: The days on which a failure may begin.
  rollback: restored
  loses: []
  otherwise: every day
  example: Mon-Fri
  with: *two
failures.zone:
  about: The time zone of `between` and `days`.
  rollback: restored
  loses: []
  default: UTC
  example: Europe/Berlin
  with: *two

maxAge:
  about: Replaces instances that are older than this, one at a time.
  rollback: restored
  loses: []
  see: advanced.md#planned-failures-and-drills
  example: 7d

drill:
  about: Rebuilds each production region regularly as a temporary copy, and tests it.
  rollback: restored
  loses: []
  see: advanced.md#planned-failures-and-drills
  example: { every: 7d }
drill.every:
  about: The interval between drills.
  rollback: restored
  loses: []
  example: 7d
drill.between:
  about: The hours in which a drill may begin.
  rollback: restored
  loses: []
  otherwise: any time
  example: 09:00-16:00
drill.days:
  about: The days on which a drill may begin.
  rollback: restored
  loses: []
  otherwise: every day
  example: Mon-Fri
drill.zone:
  about: The time zone of `between` and `days`.
  rollback: restored
  loses: []
  default: UTC
  example: Europe/Berlin

timeouts:
  about: The router's time limits for a request. HAProxy uses the longer of the two for both.
  rollback: restored
  loses: []
  example: { response: 2m }
timeouts.response:
  about: The longest time until a response starts.
  rollback: restored
  loses: []
  otherwise: "`60s`"
  example: 2m
timeouts.idle:
  about: The longest time between two bytes of a response.
  rollback: restored
  loses: []
  otherwise: "`60s`"
  example: 5m

skewProtection:
  about: How long open tabs can reach the previous release. `none` turns version-skew protection off.
  rollback: restored
  loses: []
  default: 12h
  see: deploy/sessions.md#version-skew-protection
  example: 1h
skewCookie:
  about: Whether pages get the release cookie only while the traffic is split, or `always`, which keeps them out of shared caches.
  rollback: restored
  loses: []
  default: rollouts
  example: always

freeze:
  about: Periods in which no rollout starts or advances. Rollbacks still work. A server's pinned freezes are added to these.
  rollback: unused
  loses: []
  see: operate/troubleshooting.md#blockers
  example: [{ name: weekend, when: Fri 16:00 - Mon 08:00, zone: UTC }]
freeze[].name:
  about: The name that the status shows.
  rollback: unused
  loses: []
  example: weekend
freeze[].when:
  about: A weekly period, or an inclusive range of dates such as `2026-12-24 - 2027-01-01`.
  rollback: unused
  loses: []
  example: Fri 16:00 - Mon 08:00
freeze[].zone:
  about: The time zone of `when`.
  rollback: unused
  loses: []
  example: Europe/Berlin
freeze[].regions:
  about: The regions that are frozen.
  rollback: unused
  loses: []
  otherwise: the production regions
  example: [production]

notify:
  about: The targets of notifications. Each entry has one target, whose value is a URL or the name of one that the server stores, except for `mail`.
  rollback: kept
  loses: []
  see: operate/notifications.md
  example: [{ slack: releases }, { mail: team@example.com }]
notify[].webhook:
  about: Receives signed JSON.
  rollback: kept
  loses: []
  see: operate/notifications.md#receive-webhooks
  example: https://ops.example.com/immunity
notify[].slack:
  about: An incoming webhook of Slack, Mattermost or Rocket.Chat.
  rollback: kept
  loses: []
  example: releases
notify[].teams:
  about: A workflow of Microsoft Teams.
  rollback: kept
  loses: []
  example: releases
notify[].discord:
  about: A webhook of Discord.
  rollback: kept
  loses: []
  example: releases
notify[].mail:
  about: An email address.
  rollback: kept
  loses: []
  see: operate/notifications.md#email
  example: team@example.com
notify[].github:
  about: The GitHub repository that receives commit statuses.
  rollback: kept
  loses: []
  see: deploy/git-hosts.md
  example: shop-repo
notify[].gitlab:
  about: The GitLab project that receives commit statuses.
  rollback: kept
  loses: []
  example: shop-repo
notify[].gitea:
  about: The Gitea or Forgejo repository that receives commit statuses.
  rollback: kept
  loses: []
  example: shop-repo
notify[].cdevents:
  about: Receives CDEvents, for delivery metrics.
  rollback: kept
  loses: []
  see: operate/notifications.md#cdevents
  example: https://metrics.example.com/events
notify[].on:
  about: The topics that are sent. Git hosts and `cdevents` do not accept this key.
  rollback: kept
  loses: []
  otherwise: all except `success`
  example: [rollback, success]
  beside: { slack: releases }
notify[].states:
  about: Whether lasting states and their ends are announced. With `false`, each step of an experiment is sent instead.
  rollback: kept
  loses: []
  default: true
  see: operate/notifications.md#alerts
  example: false
  beside: { slack: releases }
