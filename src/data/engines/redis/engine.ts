import { imageOf, serviceEngines } from "../../../core/model/services.ts"
import type { Engine } from "../engine.ts"
import { officialImage } from "./official-image.ts"
import { readDump } from "./read-dump.ts"
import { scripts } from "./scripts.ts"

export const redis: Engine = {
  title: "Redis",
  port: serviceEngines.redis.port,
  schemes: ["redis", "rediss"],
  programs: ["redis-server", "valkey-server"],
  package: "redis-server",
  login: { user: "default", database: "0" },
  // Older clients reject a user name.
  url: ({ password, host, port, database }) => `redis://:${password}@${host}:${port}/${database}`,
  signs: {
    drivers: /["'](ioredis|bull|bullmq|sidekiq)["']|\bredis\b/i,
    word: /REDIS|VALKEY/i,
    refusedLogin: /\b(NOAUTH|WRONGPASS)\b|redis\.exceptions\.AuthenticationError/,
  },
  scripts,
  officialImage,
  readDump,
  dumpCommand: "redis-cli --rdb FILE",
  image: imageOf({ engine: "redis" }),
  server:
    '$(command -v redis-server || echo valkey-server) --port 0 --save "" --unixsocket "$SOCKETS/redis.sock"',
  socket: "redis.sock",
}
