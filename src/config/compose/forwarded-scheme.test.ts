import { expect, it } from "vitest"
import { readProduct } from "./compose.fixture.ts"

const warns = (value: string, tls: boolean): boolean =>
  JSON.stringify(
    readProduct(
      {
        compose: { services: { proxy: { role: "instance", port: 80, tls } } },
        regions: [{ name: "live", host: "shop.example.com", gate: "button" }],
      },
      {
        "compose.yml": "services: { proxy: { image: nginx, volumes: [./nginx:/etc/nginx/conf.d] } }",
        "nginx/site.conf": `location / {\n  proxy_set_header X-Forwarded-Proto ${value};\n}`,
      },
    ),
  ).includes("nginx/site.conf sets X-Forwarded-Proto")

it("warns of an nginx that hides the visitor's HTTPS from the application", () => {
  expect(warns("$scheme", false)).toBe(true)
  expect([warns("$scheme", true), warns("$http_x_forwarded_proto", false)]).toEqual([false, false])
})
