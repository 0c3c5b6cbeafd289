import { expect, it } from "vitest"
import { resolveContainer } from "../../core/model/compose/values.ts"
import { containerIn, readProduct } from "./compose.fixture.ts"

const services = {
  web: { build: ".", volumes: [".:/app"] },
  docs: { image: "nginx", volumes: [".:/usr/share/nginx/html:ro"] },
  bot: { build: ".", env_file: [".env", "bot/.env"] },
}

function filesOf(name: string, committed = {}) {
  const read = readProduct(
    { compose: { services: { web: { role: "instance", port: 80 }, docs: "instance", bot: "worker" } } },
    { "compose.yml": JSON.stringify({ services }), Dockerfile: "FROM python", ...committed },
  )
  const container = containerIn(read, name)
  const values = { HOST: "db", PASSWORD: "a #b", KEY: "1\n2", "bot.TOKEN": "x" }
  return container && resolveContainer(container, values).files
}

it("puts an uncommitted env file into the mounted code of the repository's own images", () => {
  expect(filesOf("web")).toEqual({ "/app/.env": `HOST=db\nPASSWORD='a #b'\nKEY="1\\n2"\n` })
  expect([filesOf("docs"), filesOf("bot"), filesOf("web", { ".env": "HOST=own" })]).toEqual([{}, {}, {}])
})

it.for(["./.env:/app/.env", "./.env.production:/app/.env:ro"])(
  "fills the uncommitted mount %s with the values",
  (mount) => {
    const read = readProduct(
      { compose: { services: { web: { role: "instance", port: 80 } } } },
      { "compose.yml": JSON.stringify({ services: { web: { image: "shop", volumes: [mount] } } }) },
    )
    const container = containerIn(read, "web")
    expect(container && resolveContainer(container, { HOST: "db" }).files).toEqual({
      "/app/.env": "HOST=db\n",
    })
  },
)
