import { UsedService } from "../src/engine/history/used-service.fixture.ts"

type Row = readonly string[]

const users = ["Ana", "Ben", "Cem"]
const endpoint = "POST /orders"
const weekend = 60 * 3_600_000
const reactions: Readonly<Record<string, string>> = {
  diversion: "Suspects the release, starts the previous one, and sends these users there",
  recheck: "Sends them back to the new release",
  rollback: "Rolls the release back, and locks deployments",
  "reported external": "Reports that the cause is probably external, and keeps the release",
}

/** The tables of the worked example in docs/analysis/watching.md#verification-by-use, as the real rules decide them. */
export const verificationTables = (): Readonly<Record<string, readonly Row[]>> => ({
  "broken release": mondayMorning(["new"]),
  "broken dependency": mondayMorning(["new", "previous"]),
})

function mondayMorning(failing: readonly string[]): readonly Row[] {
  const service = new UsedService()
  service.deploy("a1")
  service.use(8, [1, 2, 3], [endpoint])
  service.deploy("b2")
  service.wait(weekend)
  let response: Row = []
  service.respond = (commit) => {
    const release = commit === "b2" ? "new" : "previous"
    const status = failing.includes(release) ? 500 : 200
    response = [release, String(status)]
    return status
  }
  const rows: Row[] = [["Request", "User", "Release", "Response", "State afterwards", "What Immunity does"]]
  for (let sent = 0; sent < 20; sent++) {
    const [user, known] = [sent % users.length, service.story.length]
    service.use(1, [user + 1], [endpoint], 30_000)
    const [state = ""] = service.status.split(".")
    const done = service.story.slice(known).map((step) => reactions[step] ?? step)
    rows.push([String(sent + 1), users[user] ?? "", ...response, state, done.join(". ")])
    if (state !== "Live" && state !== "Investigating") return rows
  }
  throw new Error(`the worked example is undecided after 20 requests: ${service.status}`)
}
