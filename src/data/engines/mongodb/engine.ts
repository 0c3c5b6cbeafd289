import { imageOf, serviceEngines } from "../../../core/model/services.ts"
import type { Engine } from "../engine.ts"
import { officialImage } from "./official-image.ts"
import { readDump } from "./read-dump.ts"
import { scripts } from "./scripts.ts"

export const mongodb: Engine = {
  title: "MongoDB",
  port: serviceEngines.mongodb.port,
  schemes: ["mongodb"],
  programs: ["mongod"],
  package: "mongodb-org-server",
  url: ({ user, password, host, port, database }) =>
    `mongodb://${user}:${password}@${host}:${port}/${database}?authSource=admin&directConnection=true`,
  signs: {
    drivers: /["'](mongoose|mongodb|monk|mongoid)["']|pymongo|mongoengine|\bmotor\b|beanie|mongo-driver/i,
    word: /MONGO|ATLAS/i,
    refusedLogin: /requires authentication|Mongo\w*Error: Authentication failed/,
  },
  scripts,
  officialImage,
  readDump,
  dumpCommand: "mongodump --db=DATABASE --archive=FILE",
  image: imageOf({ engine: "mongodb" }),
  server: 'mongod --dbpath . --wiredTigerCacheSizeGB 0.25 --nounixsocket --bind_ip "$SOCKETS/mongodb.sock"',
  socket: "mongodb.sock",
}
