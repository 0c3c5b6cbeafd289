import { type ServiceEngine, splitImage } from "./services.ts"

const engines: readonly (readonly [RegExp, ServiceEngine])[] = [
  [/^(postgres(ql)?|postgis|pgvector(-rs)?|timescaledb(-ha)?|pgautoupgrade|paradedb)$/, "postgresql"],
  [/^mysql(-server)?$/, "mysql"],
  [/^mariadb$/, "mariadb"],
  [/^mongo(db)?(-community-server)?$/, "mongodb"],
  [/^(redis|valkey|keydb)$/, "redis"],
]
const proxy =
  /^(nginx.*|traefik|caddy.*|haproxy|envoy|httpd|swag|certbot|cloudflared|acme-companion|https-portal|letsencrypt.*)$/
const tool =
  /^(adminer|pgadmin4?|pgweb|phpmyadmin|mongo-express|redis-?(commander|insight)|mailhog|mailpit|mailcatcher|maildev|smtp4dev|flower|playwright|watchtower|portainer.*|dozzle|prometheus|grafana|.*backup.*)$/

/** The ports of servers whose Compose files often name none. */
const ports: Readonly<Record<string, number>> = {
  memcached: 11_211,
  rabbitmq: 5_672,
  elasticsearch: 9_200,
  opensearch: 9_200,
  meilisearch: 7_700,
  minio: 9_000,
  "clickhouse-server": 8_123,
}

export const nameOfImage = (image: string): string =>
  splitImage(image.replace(/:\$.*/, "")).repository.replace(/.*\//, "")

export const engineOf = (image: string): ServiceEngine | undefined =>
  engines.find(([name]) => name.test(nameOfImage(image)))?.[1]

export const usualPortOf = (image: string): number | undefined =>
  Object.entries(ports).find(([name]) => name === nameOfImage(image))?.[1]

/** Undefined for an image that may be the application. */
export function kindOfImage(image: string): "database" | "proxy" | "tool" | "server" | undefined {
  const name = nameOfImage(image)
  if (engineOf(image)) return "database"
  return proxy.test(name) ? "proxy" : tool.test(name) ? "tool" : usualPortOf(image) ? "server" : undefined
}
