import { describe, expect, it } from "vitest"
import { officialImage as redis } from "../../engines/redis/official-image.ts"
import { keptFolders, namesAfter } from "./settings.ts"

describe("the storage of a Compose service", () => {
  const [home, data] = ["/var/lib/postgresql", "/var/lib/postgresql/data"]

  it.for([
    { ofImage: [home], wanted: [data, `${home}/18/docker`], kept: [home] },
    // Docker would put the inner one into a volume that is removed with the container.
    { ofImage: [data], wanted: [home, data], kept: [home, data] },
    { ofImage: [], wanted: ["/data", "/backups/"], kept: ["/backups", "/data"] },
  ])("keeps $kept for the volumes $ofImage of its image and $wanted", ({ ofImage, wanted, kept }) => {
    expect(keptFolders(ofImage, wanted)).toEqual(kept)
  })

  it("keeps a former host name until another service takes it", () => {
    expect(namesAfter(["db", "old"], ["postgres"], ["old"])).toEqual(["postgres", "db"])
  })
})

describe("the password of Redis", () => {
  const files: Readonly<Record<string, string>> = {
    "/run/secrets/redis": "found\n",
    "/etc/redis.conf": '# requirepass other\nrequirepass "found"\n',
  }

  it.for([
    [["redis-server", "--requirepass", "found"]],
    [["sh", "-c", "redis-server --requirepass $SECRET --save 60 1"]],
    [["sh", "-c", 'redis-server --requirepass "$(cat /run/secrets/redis)"']],
    [["redis-server", "/etc/redis.conf"]],
  ])("is found in %j", ([words = []]) => {
    expect(redis.loginOf({ words, env: { SECRET: "found" }, fileAt: (path) => files[path] }).password).toBe(
      "found",
    )
  })
})
