import { describe, expect, it } from "vitest"
import { type Cron, latestDue, nextDue } from "../core/model/cron.ts"
import { previewPolicy } from "../core/operations/preview.ts"
import { type Read, readPolicy } from "./read-policy.ts"
import { readCron } from "./schedules.ts"

const threeRegions =
  "[{ name: sandbox, listen: 8101 }, { name: eu, listen: 8102, gate: button }, { name: us, listen: 8103 }]"
const read = (keys: string, regions = threeRegions): Read =>
  readPolicy(
    `version: 1\napp: shop\nstart: ./shop\nprocesses:\n  report: { start: ./report, ${keys} }\nregions: ${regions}\n`,
    { file: "immunity.yaml" },
  )

describe("a process type with a schedule", () => {
  it("runs only in the first production region by default, and never in a preview", () => {
    const result = read('schedule: "@daily"')
    if (!("policy" in result)) throw new Error(JSON.stringify(result))
    expect(result.policy.processes).toBeUndefined()
    expect(result.policy.schedules).toMatchObject([
      { name: "report", regions: ["eu"], timeout: 3_600_000, cron: { zone: "UTC" } },
    ])
    expect(previewPolicy(result.policy, "shop-x", { of: "shop", until: 0 }).schedules).toBeUndefined()
  })

  it.each([
    ...[
      "0 3 * *",
      "0 0 3 * * *",
      "60 * * * *",
      "5/15 * * * *",
      "0 0 L * *",
      "0 0 * * 1#2",
      "*/0 * * * *",
      "@reboot",
      "",
    ].map((schedule) => [`schedule: "${schedule}"`, `"${schedule}" is not a cron schedule`]),
    ['schedule: "0 0 30 2 *"', "is never due"],
    ['schedule: "@daily", zone: Berlin', '"Berlin" is not a time zone'],
    ['schedule: "@daily", timeout: 2d', "from 1s to 24h"],
    ['schedule: "@daily", regions: [sandbx]', 'Did you mean "sandbox"?'],
    ['schedule: "@daily", size: 2', "size cannot be combined with schedule"],
    ["zone: UTC", "zone applies only to a process type with a schedule"],
    ["drain: 2d", "use 24h or less"],
    ['shedule: "@daily"', 'Did you mean "schedule"?'],
  ])("is rejected with %s", (keys, message) => {
    expect(read(keys)).toMatchObject({ problems: [{ message: expect.stringContaining(message) }] })
  })

  it("must name its regions if none is production", () => {
    expect(
      JSON.stringify(read('schedule: "@daily"', "[{ name: staging, listen: 8101, traffic: none }]")),
    ).toContain("would never run")
  })
})

describe("due times", () => {
  function cronOf(expression: string, zone: string): Cron {
    const cron = readCron(expression, zone)
    if (!cron) throw new Error(`${expression} is invalid`)
    return cron
  }

  it.each([
    [
      "a time that is skipped runs at the change",
      "30 2 * * *",
      "Europe/Berlin",
      "2026-03-28T01:30 2026-03-29T01:00 2026-03-30T00:30",
    ],
    [
      "several skipped times run once",
      "0,30 2,3 * * *",
      "Europe/Berlin",
      "2026-03-28T02:30 2026-03-29T01:00 2026-03-29T01:30",
    ],
    [
      "a time that is repeated runs once",
      "30 2 * * *",
      "Europe/Berlin",
      "2026-10-24T00:30 2026-10-25T00:30 2026-10-26T01:30",
    ],
    [
      "every hour includes the repeated one",
      "30 * * * *",
      "America/New_York",
      "2026-11-01T04:30 2026-11-01T05:30 2026-11-01T06:30 2026-11-01T07:30",
    ],
    [
      "every hour adds no run for the skipped one",
      "30 * * * *",
      "America/New_York",
      "2026-03-08T06:30 2026-03-08T07:30",
    ],
    [
      "a day may lack midnight",
      "@daily",
      "America/Santiago",
      "2026-09-05T04:00 2026-09-06T04:00 2026-09-07T03:00",
    ],
    [
      "the clocks may change by half an hour",
      "15 2 * * *",
      "Australia/Lord_Howe",
      "2026-10-02T15:45 2026-10-03T15:30 2026-10-04T15:15",
    ],
    ["weekdays are local", "0 5 * * Mon-Fri", "Asia/Kathmandu", "2026-12-24T23:15 2026-12-27T23:15"],
    [
      "a day or a weekday is enough",
      "0 0 1 * 7",
      "UTC",
      "2026-12-27T00:00 2027-01-01T00:00 2027-01-03T00:00",
    ],
    ["a weekday with a star must match too", "0 0 1-7 * */7", "UTC", "2026-12-06T00:00 2027-01-03T00:00"],
    ["a day with a star must match too", "0 0 */2 * Mon", "UTC", "2026-12-07T00:00 2026-12-21T00:00"],
    ["a leap day may be eight years away", "0 0 29 Feb *", "UTC", "2096-02-29T00:00 2104-02-29T00:00"],
  ])("%s", (_, expression, zone, utcTimes) => {
    const cron = cronOf(expression, zone)
    const times = utcTimes.split(" ").map((text) => Date.parse(`${text}Z`))
    for (const [i, due] of times.slice(1).entries()) {
      const previous = times[i] ?? 0
      expect(nextDue(cron, previous)).toBe(due)
      expect(latestDue(cron, previous - 1, due - 1)).toBe(previous)
      expect(latestDue(cron, previous, due - 1)).toBeUndefined()
      expect(latestDue(cron, 0, due)).toBe(due)
    }
  })
})
