import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it } from "vitest"
import { fetchedPrograms } from "../../../../test/support/fetched.ts"
import { testFolder } from "../../../testing/folders.ts"
import { projectIn } from "../project.ts"
import { installedCompose, readCompose } from "./read.ts"

const program = join(fetchedPrograms("compose", "IMMUNITY_COMPOSE"), "docker-compose")

const committed = {
  "compose.yaml": `include: [db/compose.yaml]
x-common: &common {restart: always}
services:
  web:
    <<: *common
    extends: {file: app/base.yaml, service: app}
    command: serve --name "a b" $$HOME
    env_file: .env
    environment: [SECRET, PATH, "URL=http://\${HOST:-web}"]
    ports: ["\${PORT}:80"]
    volumes: ["\${DATA:-./data}:/data", "files:/files"]
    links: ["db:sql"]
  admin: {image: "admin:\${TAG}", profiles: [tools]}
volumes: {files: }`,
  "prod.yaml":
    "services: {web: {ports: !override ['443:8443'], environment: {MODE: 1}, restart: !reset null}}",
  "app/base.yaml": "services: {app: {build: ., volumes: ['./static:/static:ro']}}",
  "db/compose.yaml":
    "services: {db: {image: postgres, environment: [SECRET], healthcheck: {test: pg_isready}}}",
  ".env.example": "TAG=1",
}
const ignored = { ".env": "SECRET=private", "db/.env": "SECRET=private" }

it.skipIf(!existsSync(program))("reads the same with Compose as without it, and no ignored file", () => {
  const folder = testFolder()
  for (const [file, text] of Object.entries({ ...committed, ...ignored })) {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    writeFileSync(join(folder, file), text)
  }
  const project = { ...projectIn(folder), files: Object.keys(committed) }
  const files = ["compose.yaml", "prod.yaml"]

  const resolved = readCompose(project, files, installedCompose(folder, program))

  expect(resolved).toEqual({ ...readCompose(project, files), resolvedBy: "compose" })
  expect(JSON.stringify(resolved)).not.toContain("private")
})
