import { expect, it } from "vitest"
import { granted } from "../../../../test/kubernetes/rights.ts"
import { agentPermissions } from "./permissions.ts"

it("the shipped Roles grant exactly the permissions that the agent and doctor check", () => {
  const { gateway, ...others } = agentPermissions
  expect(granted()).toEqual(new Set(Object.values(others).flat()))
  expect(granted("gateway.yaml")).toEqual(new Set(gateway))
})
