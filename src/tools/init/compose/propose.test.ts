// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose files use this syntax for variables.
import { describe, expect, it } from "vitest"
import type { Answers } from "../questions.ts"
import { type Files, nodeImage, postgres, proposed, web } from "./product.fixture.ts"

const own = { build: "." }
const inner = { build: ".", expose: [3000] }

describe("roles", () => {
  it.for<[string, object, object]>([
    ["db", postgres, { role: "service" }],
    ["db-backup", postgres, { role: "none" }],
    ["search", { image: "example/search", expose: [7700] }, { role: "service" }],
    ["worker", own, { role: "worker" }],
    ["mailer", { ...own, command: "celery -A shop" }, { role: "worker" }],
    ["bot", { ...own, ports: ["9000:9000"] }, { role: "instance" }],
    ["api", inner, { role: "instance" }],
    ["collectstatic", own, { role: "instance", once: true }],
    ["seed", own, { role: "none" }],
    ["reports", { ...own, profiles: ["tools"] }, { role: "none" }],
    ["jobs", { ...own, profiles: ["production"] }, { role: "worker" }],
    ["adminer", { image: "adminer", ports: ["8080:8080"] }, { role: "none" }],
    ["certificates", { image: "certbot/certbot" }, { role: "none" }],
    ["traefik", { image: "traefik:v3", ports: ["80:80"] }, { role: "none" }],
  ])("gives %s with %j the role %j", ([name, service, declared]) => {
    expect(proposed({ web, [name]: service }).proposal.services[name]).toEqual(declared)
  })

  it("takes those of --role", () => {
    const { written } = proposed({ web, api: inner, seed: own }, {}, { role: "api=none, seed=worker" })
    expect(written.compose.services).toMatchObject({ api: "none", seed: "worker" })
  })

  it("runs one copy of a product that serves no HTTP, without a sandbox or a port", () => {
    const { written } = proposed({ bot: own, db: postgres })
    expect([written.compose.services, written.regions]).toEqual([
      { bot: "instance", db: "service" },
      [{ name: "production", strategy: "recreate" }],
    ])
  })

  it.for<[Answers, string | undefined]>([
    [{}, "recreate"],
    [{ copies: "2" }, undefined],
  ])("runs one copy of a server with scheduled jobs, unless the owner objects (%j)", ([flags, strategy]) => {
    const files = { "package.json": { dependencies: { "node-cron": "3" } } }
    expect(proposed({ web }, files, flags).written.regions.at(-1).strategy).toBe(strategy)
  })

  it("tries the migrations at the start of a single copy, without a bridge that would start a second", () => {
    const { written } = proposed({ web, db: postgres }, {}, { copies: "1", release: "start" })
    expect(written.release).toEqual({ atStart: true, copy: true })
  })

  it("writes the account that the owner has given for the browser", () => {
    const access = { account: { username: "ana", password: "0123" }, seed: "node seed.js" }
    expect(proposed({ web }, {}, { explores: true, access }).policy.explore).toMatchObject(access)
  })

  it("builds a published image of the repository from its Dockerfile, but no other", () => {
    const { services } = proposed({
      web: { image: "ghcr.io/team/shop:${TAG}", ports: [3000] },
      search: { image: "example/search", expose: [7700] },
    }).proposal
    expect([services.web?.build, services.search?.build]).toEqual([
      { context: ".", dockerfile: "Dockerfile" },
      undefined,
    ])
  })

  it("takes the Dockerfile with which another Compose file builds that image", () => {
    const image = "team/frontend:latest"
    const { services } = proposed(
      { web: { image, ports: [3000] } },
      {
        "Dockerfile.build": nodeImage,
        "compose.build.yml": { services: { web: { image, build: { dockerfile: "Dockerfile.build" } } } },
      },
    ).proposal
    expect(services.web?.build).toMatchObject({ dockerfile: "Dockerfile.build" })
  })

  it.for(["none", "web=none"])("pulls that image instead with --dockerfile %s", (dockerfile) => {
    const { services } = proposed(
      { web: { image: "ghcr.io/team/shop", ports: [3000] } },
      {},
      { dockerfile },
    ).proposal
    expect(services.web).toEqual({ role: "instance", port: 3000 })
  })
})

describe("the entry", () => {
  const behind = (image: string, target: string, settings: string) => {
    const name = target.replace(/.*\//, "")
    const proxy = { image, ports: ["80:80", "443:443"], volumes: [`./${name}:${target}:ro`] }
    return proposed({ web, proxy }, { [name]: settings }).proposal
  }
  const nginx = (lines: string) =>
    behind(
      "nginx",
      "/etc/nginx/conf.d/site.conf",
      `server {\n${lines}\nlocation / { proxy_pass http://web:3000; }\n}`,
    )
  const caddy = (site: string) =>
    behind("caddy:2", "/etc/caddy/Caddyfile", `${site} {\n  reverse_proxy web:3000\n}`)

  it.for<[string, () => ReturnType<typeof behind>, object]>([
    ["nginx without TLS", () => nginx("listen 80;\n# listen 443 ssl;"), { port: 80 }],
    [
      "nginx with a certificate of its own",
      () => nginx("listen 443 ssl;\nssl_certificate /certs/a.pem;\nssl_certificate_key /certs/a.key;"),
      { port: 443, tls: { certificate: "/certs/a.pem", key: "/certs/a.key" } },
    ],
    [
      "nginx with Let's Encrypt",
      () => nginx("listen 443 ssl;\nssl_certificate /etc/letsencrypt/live/old.example.org/fullchain.pem;"),
      { port: 443, tls: { host: ["shop.example.com", "old.example.org"] } },
    ],
    ["Caddy on a port", () => caddy(":80"), { port: 80 }],
    [
      "Caddy with a domain",
      () => caddy("old.example.org"),
      { port: 443, tls: { host: ["old.example.org"] } },
    ],
  ])("is the proxy, for %s", ([, propose, route]) => {
    const { entry, services } = propose()
    expect([entry, services]).toEqual([
      "proxy",
      { web: { role: "instance" }, proxy: { role: "instance", ...route } },
    ])
  })

  it.for<[Answers, string, number]>([
    [{}, "frontend", 3000],
    [{ service: "api" }, "api", 4000],
  ])("is the front end, unless a flag names another (%j)", ([flags, entry, port]) => {
    const { policy } = proposed({ api: { ...own, ports: ["4000:4000"] }, frontend: web }, {}, flags)
    expect(policy.run.compose?.routes.at(-1)).toMatchObject({ service: entry, port })
  })

  it("gets no request on the port of a debugger", () => {
    expect(proposed({ web: { ...own, ports: [9229, 3000] } }).proposal.services.web?.port).toBe(3000)
  })
})

describe("the migration", () => {
  const readme = (command: string) => ({ "README.md": `Run \`docker compose exec -T web ${command}\`.` })

  it.for<[string, object, Files, unknown]>([
    ["a service of its own", { migrate: { ...own, command: "node up.js" } }, {}, { service: "migrate" }],
    ["a command in the README", {}, readme("npm run migrate"), { service: "web", run: "npm run migrate" }],
    ["no command that empties the database", {}, readme("npx prisma migrate reset"), undefined],
    ["no command that writes migrations", {}, readme("python manage.py makemigrations"), undefined],
    [
      "the start, if a script migrates there",
      { web: { ...web, command: "./start.sh" } },
      { "start.sh": "npx prisma migrate deploy\nnode server.js" },
      "atStart",
    ],
    [
      "not a comment in that script",
      { web: { ...web, command: "./start.sh" } },
      { "start.sh": "# migrate first\nnode server.js" },
      undefined,
    ],
  ])("is %s", ([, services, files, release]) => {
    expect(proposed({ web, db: postgres, ...services }, files).proposal.release).toEqual(release)
  })

  it("is left to the trial if only the source suggests it", () => {
    const files = { "package.json": { scripts: { start: "node server.js", migrate: "node up.js" } } }
    expect(proposed({ web, db: postgres }, files).proposal).toMatchObject({
      release: undefined,
      otherReleases: [{ service: "web", run: "npm run migrate" }],
    })
  })

  it.for<[string, unknown]>([
    ["web: npm run db:up", { service: "web", run: "npm run db:up", copy: { bridge: true } }],
    ["start", { atStart: true, copy: { bridge: true } }],
    ["none", undefined],
  ])("is what --release %s says", ([release, written]) => {
    const files = readme("npm run migrate")
    expect(proposed({ web, db: postgres }, files, { release }).written.release).toEqual(written)
  })

  it("is not tried on a copy of MySQL", () => {
    const db = { image: "mysql:8", environment: { MYSQL_ROOT_PASSWORD: "committed" } }
    expect(proposed({ web, db, migrate: own }).written.release).toEqual({ service: "migrate" })
  })
})

describe("the data", () => {
  const declaredFor = (volumes: readonly string[], files: Files, flags: Answers = {}) => {
    const {
      role: _,
      port: __,
      ...rest
    } = proposed({ web: { ...web, volumes } }, files, flags).proposal.services.web ?? {}
    return rest
  }

  it.for<[string, string[], Files, object]>([
    ["a folder of the server", ["/srv/files:/files"], {}, { data: ["/files"] }],
    ["a database file", ["./shop.db:/app/shop.db"], { "shop.db": "" }, { data: [{ file: "/app/shop.db" }] }],
    [
      "mounted uploads with a sample",
      ["./uploads:/app/uploads"],
      { "uploads/a.png": "" },
      { data: ["/app/uploads"] },
    ],
    ["uploads with a sample and no volume", [], { "uploads/a.png": "" }, { data: ["/app/uploads"] }],
    ["uploads that git ignores", [], { ".gitignore": "uploads/" }, { data: ["/app/uploads"] }],
    [
      "uploads that the image creates",
      [],
      { Dockerfile: `${nodeImage}\nRUN mkdir uploads` },
      { data: ["/app/uploads"] },
    ],
    ["nothing for uploads in a volume", ["./uploads:/app/uploads"], { ".gitignore": "uploads/" }, {}],
    ["nothing for the code that handles uploads", [], { "uploads/route.js": "" }, {}],
    [
      "nothing for mounted templates",
      ["./views:/app/views"],
      { "views/a.html": "" },
      { writable: ["/app/views"] },
    ],
  ])("is %s", ([, volumes, files, expected]) => {
    expect(declaredFor(volumes, files)).toEqual(expected)
  })

  it.for<[string, object]>([
    ["./photos,web:/srv/files", { data: ["/app/photos", "/srv/files"] }],
    ["none", {}],
  ])("is what --data %s says", ([data, expected]) => {
    expect(declaredFor([], { ".gitignore": "uploads/" }, { data })).toEqual(expected)
  })
})

it.for<[Answers, string]>([
  [{ role: "web" }, '--role "web" is not SERVICE=ROLE with the role instance, worker, service or none'],
  [{ role: "web=proxy" }, '--role "web=proxy" is not SERVICE=ROLE'],
  [{ role: "bot=worker" }, '--role "bot" is not possible here; use web or db'],
  [{ service: "db" }, '--service "db" is not possible here; use web'],
  [{ release: "npm run migrate" }, 'names no service; write "SERVICE: COMMAND", SERVICE, start or none'],
  [{ data: "api:/files" }, '--data "api" is not possible here; use web or db'],
  [
    { dockerfile: "web=Missing" },
    '--dockerfile "Missing" is not a file of the repository; name one, or none',
  ],
  [{ dockerfile: "api=Dockerfile" }, '--dockerfile "api" is not possible here; use web or db'],
])("refuses %j, and names the fix", ([flags, message]) => {
  expect(() => proposed({ web, db: postgres }, {}, flags)).toThrow(message)
})
