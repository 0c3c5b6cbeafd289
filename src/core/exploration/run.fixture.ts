import type { StepResult } from "./run.ts"

export const page: StepResult = {
  outcome: "done",
  path: "/",
  page: "/",
  title: "Notes",
  isFresh: true,
  hasEffect: true,
  isSignedOut: false,
  needsOtherInput: false,
  requests: [{ endpoint: "GET /", path: "/", isPage: true, status: 200 }],
  text: ["Notes"],
  problems: [],
  links: [],
  data: [],
  fields: [],
  screens: [],
  revealed: [],
  hasElements: false,
  hasOtherEffect: false,
  markers: [],
  entered: [],
}

export const complete = { blockedHosts: [], otherWays: [], isOutOfTime: false }

export const form = {
  kind: "form",
  key: "add",
  label: "",
  name: "",
  address: "",
  classes: "",
  place: "",
  entry: "",
} as const
