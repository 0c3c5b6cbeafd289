import { expect, it } from "vitest"
import { outdated, routerOutdated } from "../../api/views/outdated.ts"
import { controlPlaneVersion, versionsOnServer } from "./versions.ts"

const installed = "0.2.0+4e2a91c"
const program = `${installed} on Node 24.21.0`

it.each([
  [program, "well", undefined],
  [undefined, "note", /^restart the control plane/],
  ["0.2.0+7be2d4e on Node 24.21.0", "note", /^restart the control plane/],
  ["0.3.0+7be2d4e on Node 24.21.0", "note", /^install 0\.3\.0/],
])("a control plane that reports %s is %s", (reported, state, next) => {
  const finding = controlPlaneVersion(reported, installed)
  expect([finding.state, finding.next]).toEqual([state, next && expect.stringMatching(next)])
})

it("names the router that still runs the old version beside an upgraded agent", () => {
  const findings = versionsOnServer({
    server: "local",
    answers: true,
    routes: true,
    instances: [],
    version: program,
    outdated: outdated({ version: program }, program, true),
    routerVersion: "0.1.0",
    routerOutdated: routerOutdated("0.1.0", program),
  })
  expect(findings.map(({ state, says }) => `${state} ${says}`)).toEqual([
    `well local: the agent runs ${program}`,
    `note local: its router runs 0.1.0, but this control plane runs ${installed}`,
  ])
})
