// Small Compose projects, which together have each case that public products have shown.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's variables
import type { Declaration } from "../../src/config/compose/schema.ts"

type Texts = Readonly<Record<string, string>>

export type Project = {
  readonly cases: readonly string[]
  /** The keys of immunity.yaml. */
  readonly keys: {
    readonly compose: {
      readonly files?: readonly string[]
      readonly services: Readonly<Record<string, Declaration | Declaration["role"]>>
    }
    readonly release?: object
  }
  readonly committed: Texts
  /** The region's configuration. Compose finds these values in an uncommitted `.env`. */
  readonly values?: Texts
  /** Files that are only on the server. Immunity finds them in the configuration. */
  readonly uncommitted?: Texts
}

const app = (lines = ""): string => `FROM node:24\nWORKDIR /app\nCOPY . .\n${lines}\nCMD ["sleep", "600"]\n`
const entry = { role: "instance", port: 80 } as const

export const projects: readonly Project[] = [
  {
    cases: [
      "start order and restart",
      "a migration at the start",
      "a one-shot service",
      "a worker that calls the API",
    ],
    keys: {
      compose: { services: { proxy: entry, api: "instance", assets: "instance", bot: "worker" } },
      release: { atStart: true },
    },
    committed: {
      Dockerfile: app("ENV MODE=image KEPT=image\nUSER node"),
      "compose.yml": `services:
  proxy: { image: "nginx:1", restart: always, depends_on: [api], ports: ["80:80"] }
  api:
    build: .
    command: sh -c "echo 'migrating $$HOME' && exec sleep 600"
    environment: { MODE: production, WORKERS: 2, DEBUG: false, EMPTY: "", RATIO: 1.50 }
    depends_on: { assets: { condition: service_completed_successfully } }
  assets: { build: ., entrypoint: [sh, -c, "exit 0"], user: root, working_dir: /tmp }
  bot:
    build: .
    entrypoint: ""
    command: [sleep, "600"]
    user: "1000:1000"
    environment: [API=http://api:8000, KEPT, "QUOTED='a b'"]
    depends_on: [api]`,
    },
  },
  {
    cases: ["a TLS proxy with certbot's files", "a volume for each release, with prepare"],
    keys: {
      compose: {
        services: {
          proxy: { role: "instance", port: 443, tls: true },
          api: { role: "instance", writable: ["/app/static"], prepare: "touch /app/static/site.css" },
          certbot: "none",
        },
      },
    },
    committed: {
      Dockerfile: app(),
      "site.conf": "server { listen 443; }\n",
      "compose.yml": `services:
  proxy:
    image: nginx:1
    volumes:
      - ./site.conf:/etc/nginx/conf.d/default.conf:ro
      - ./certbot/conf:/etc/letsencrypt:ro
      - ./certbot/www:/var/www/certbot:ro
      - static:/srv/static:ro
  api: { build: ., volumes: ["static:/app/static"] }
  certbot: { image: "node:24", volumes: ["./certbot/conf:/etc/letsencrypt", "./certbot/www:/var/www/certbot"] }
volumes: { static: }`,
    },
  },
  {
    cases: ["data outside named volumes", "a code mount"],
    keys: {
      compose: {
        services: {
          api: { ...entry, data: ["/app/media", "/var/reports", { file: "/srv/db.sqlite3" }] },
          live: "instance",
        },
      },
    },
    committed: {
      "api/Dockerfile": app("VOLUME /cache"),
      "live/index.js": "",
      "live/Dockerfile": app(),
      "uploads/.gitkeep": "",
      "media/logo.svg": "<svg/>",
      "db.sqlite3": "seed",
      "compose.yml": `services:
  api:
    build: api
    volumes: ["./uploads:/app/uploads", "./media:/app/media", "./db.sqlite3:/srv/db.sqlite3", "./logs:/app/logs"]
    tmpfs: /run
  live:
    build: live
    volumes:
      - ./live:/app
      - /app/node_modules
      - /etc/localtime:/etc/localtime:ro
      - { type: tmpfs, target: /scratch }`,
    },
  },
  {
    cases: ["Traefik's labels", "VIRTUAL_HOST", "a second host", "container_name and aliases"],
    keys: {
      compose: {
        services: {
          traefik: "none",
          web: "instance",
          blog: "instance",
          files: { role: "instance", port: 9000, host: "files.*" },
        },
      },
    },
    committed: {
      "compose.yml": `x-idle: &idle { image: "node:24", command: sleep 600 }
services:
  traefik: *idle
  web:
    <<: *idle
    container_name: shop-front
    links: ["files:s3"]
    networks: { outer: { aliases: [www] }, inner: }
    labels:
      - traefik.http.routers.web.rule=Host(\`shop.example.com\`)
      - traefik.http.services.web.loadbalancer.server.port=3000
  blog:
    <<: *idle
    hostname: journal
    environment: { VIRTUAL_HOST: blog.example.com, VIRTUAL_PORT: 2368 }
  files: { <<: *idle, networks: { inner: { aliases: [storage] } } }
networks: { outer: , inner: }`,
    },
  },
  {
    cases: [
      "build arguments",
      "a stored value against environment",
      "an uncommitted env_file",
      "an uncommitted secret and mounted file",
    ],
    keys: { compose: { services: { api: entry, web: "instance" } } },
    values: { DB_HOST: "localhost", TOKEN: "a b$c#d", PUBLIC_URL: "https://shop.example.com", BLANK: "" },
    uncommitted: { "secrets/key.txt": "private\n", "settings.json": '{"price":"$5"}' },
    committed: {
      Dockerfile: app("ARG URL FLAVOR=plain BLANK=image\nENV BUILT=$URL,$FLAVOR,$BLANK"),
      "common.env":
        "# Shared\nexport LEVEL=info # comment\nGREETING=\"two\\nlines\"\nRAW='$TOKEN'\nLINK=${PUBLIC_URL}/a\nDB_HOST=common\n",
      "compose.yml": `services:
  api:
    image: node:24
    command: sleep \${SECONDS_ALIVE:-600}
    env_file: [common.env, .env]
    environment: { DB_HOST: db, A: "\${BLANK:-default}", B: "\${BLANK-default}", C: "\${TOKEN:+set}", D: $ABSENT }
    secrets: [key, { source: key, target: /etc/key }]
    configs: [{ source: motd, target: /etc/motd }]
    volumes: ["./settings.json:/app/settings.json:ro"]
  web:
    build: { context: ., args: ["URL=\${PUBLIC_URL}/api", FLAVOR, BLANK] }
    env_file: common.env
    environment: [TOKEN]
secrets: { key: { file: secrets/key.txt } }
configs: { motd: { file: common.env } }`,
    },
  },
  {
    cases: [
      "several files",
      "an own image without build",
      "a floating database tag",
      "a published database port",
    ],
    keys: {
      compose: {
        files: ["compose.yml", "deploy/prod.yml"],
        services: { api: { ...entry, build: "Dockerfile" }, db: "service" },
      },
    },
    values: { DB_PASSWORD: "secret" },
    committed: {
      Dockerfile: app("ENV OWN=yes"),
      "init.sql": "CREATE TABLE notes ();",
      "compose.yml": `services:
  api:
    image: registry.example.com/shop/api
    command: [sleep, "1"]
    environment: { MODE: development, DEBUG: "1", KEPT: base }
    volumes: [".:/app", "files:/files"]
  db:
    image: postgres
    container_name: shop-database
    ports: ["127.0.0.1:5432:5432"]
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: "\${DB_PASSWORD:?}" }
    volumes: ["db:/var/lib/postgresql/data", "./init.sql:/docker-entrypoint-initdb.d/init.sql"]
volumes: { db: , files: }`,
      "deploy/prod.yml": `services:
  api:
    command: !reset null
    environment: [MODE=production]
    volumes: !override ["files:/files:ro"]
  db: { command: -c max_connections=20 }`,
    },
  },
  {
    cases: ["a database built from the repository"],
    keys: { compose: { services: { api: entry, db: "service", search: "service" } } },
    uncommitted: { "password.txt": "secret\n" },
    committed: {
      "db/Dockerfile": "FROM postgres\nENV POSTGRES_DB=shop\nCOPY init.sql /docker-entrypoint-initdb.d/\n",
      "db/init.sql": "CREATE TABLE notes ();",
      "search.conf": "server { listen 7700; }\n",
      "compose.yml": `services:
  api: { image: "node:24", command: sleep 600, depends_on: [db, search] }
  db:
    build: db
    environment: { POSTGRES_PASSWORD_FILE: /run/secrets/password }
    secrets: [password]
  search:
    image: nginx:1
    expose: [7700]
    hostname: finder
    networks: { default: { aliases: [index] } }
    volumes:
      - ./search.conf:/etc/nginx/conf.d/default.conf:ro
      - ./uncommitted:/snapshots
      - index:/index
      - words:/words:ro
secrets: { password: { file: password.txt } }
volumes: { index: , words: }`,
    },
  },
]
