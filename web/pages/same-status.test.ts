import { expect, it, vi } from "vitest"
import { printApp, printRollout } from "../../src/cli/print.ts"
import { notificationsFor } from "../../src/engine/notifications.ts"
import { atGate, atProd3, served } from "../../src/testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../src/testing/core-world.ts"
import { pageProps } from "../../test/support/page-props.ts"
import { pages } from "../pages.tsx"

function after(act: (world: CoreWorld, rollout: number) => void, policy = papiPolicy()): CoreWorld {
  const { world, rollout } = atProd3(policy)
  act(world, rollout().number)
  world.settle()
  return world
}

const halted = () =>
  after((world, rollout) => world.dispatch({ type: "halt", rollout, reason: "odd numbers" }))

function printed(print: () => void): string {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
  print()
  const text = write.mock.calls.map(([chunk]) => chunk).join("")
  write.mockRestore()
  return text
}

const textOf = (html: string): string => html.replaceAll(/<[^>]*>/g, "").replaceAll("&quot;", '"')

it.each<readonly [string, string, () => CoreWorld]>([
  ["Healthy", "No action is needed", served],
  ["Needs a decision", "immunity approve papi#", () => atGate().world],
  ["Deploying", "No action is needed", () => atProd3().world],
  ["Held", "immunity metrics check papi", () => after((world) => world.evaluate([verdict("nodata", true)]))],
  [
    "Locked",
    "immunity lock release papi 1",
    () => after((world) => world.evaluate([verdict("worse", true)])),
  ],
  ["Locked", "immunity lock release papi 1", halted],
  [
    "Paused",
    "immunity resume papi",
    () => after((world) => world.dispatch({ type: "pause", reason: "an audit" })),
  ],
])("the CLI and the pages give the state %s the same action: %s", (name, action, create) => {
  const { state, now } = create()
  const props = pageProps(state, now)
  expect(props.app).toMatchObject({ word: name, todo: expect.stringContaining(action) })
  const surfaces = [
    printed(() => printApp(props.app)),
    printed(() => printRollout(props.rollout)),
    ...(["apps", "app", "rollout"] as const).map((page) => textOf(pages.render(page, props))),
  ]
  for (const text of surfaces) {
    expect(text).toContain(name)
    expect(text).toContain(props.app.todo)
  }
})

it("calls a halted rollout halted throughout, without a remaining time or a button that would be refused", () => {
  const { state, now } = halted()
  const props = pageProps(state, now)
  const text = textOf(pages.render("rollout", props))
  expect(text).toMatch(/Halted.*is halted in prod3/s)
  expect(text).not.toMatch(/is paused|Waiting|remaining/)
  expect(props.rollout.suggested).toEqual(["rollback"])
  expect(props.app.pipeline.find(({ region }) => region === "prod3")?.rollout?.word).toBe("halted")
})

it("ends a notification with the state and the action of the status", () => {
  const { world } = atProd3(papiPolicy({ notify: [{ webhook: "team", on: ["hold"] }] }))
  const [before, known] = [world.state, world.events.length]
  world.evaluate([verdict("nodata", true)])
  const { word, todo } = pageProps(world.state, world.now).app
  const [notification] = notificationsFor(before, world.events.slice(known))
  expect(notification?.text).toMatch(/^papi: held: /)
  expect(notification?.text.endsWith(`Status: ${word}. ${todo}`)).toBe(true)
})
