import type { Rule } from "./rule.ts"

/** `requests`: the router's counts by endpoint. `inspection`: the visits and responses that it also follows. */
export type SignalSource = "requests" | "inspection" | "logs" | "resources"

export type SignalDefinition = {
  /** The description of its key in immunity.yaml. */
  readonly about: string
  /** Decides what is collected for it, and in which setups it is available. */
  readonly source: SignalSource
  /** Its part of a stage's probability of a false alarm; 0 without a test. The metrics get the rest. */
  readonly alphaShare: number
  /** The meaning of its value, where its name does not give it. */
  readonly detail: string
  /** The thing that its samples count. */
  readonly sampleUnit: "requests" | "visitors" | "sampled responses" | "readings"
  /** Apart from the rules about single responses, which rehearsals share: see `core/responses/rules.ts`. */
  readonly rules: Readonly<Record<string, Rule>>
}

/** The default signals, which compare a canary with its baseline. Each has a detector in `core/judge/signals`. */
export const signalTable = {
  endpoints: {
    about: "Compares the status, latency and size of responses for each endpoint.",
    source: "requests",
    alphaShare: 0.25,
    detail: "",
    sampleUnit: "requests",
    rules: {},
  },
  log_errors: {
    about: "Looks for errors that only the new release logs.",
    source: "logs",
    alphaShare: 0.05,
    detail: "",
    sampleUnit: "requests",
    rules: {
      newError: {
        path: "log TEXT",
        severity: "change",
        finds: "An error that the baseline does not log, on more than 1% of the requests for about a minute",
      },
    },
  },
  memory_growth: {
    about: "Looks for memory leaks.",
    source: "resources",
    alphaShare: 0,
    detail: "",
    sampleUnit: "readings",
    rules: {
      growth: {
        path: "memory",
        severity: "change",
        finds: "Memory grows steadily, and much more than the previous release's did after its start",
      },
    },
  },
  cpu_usage: {
    about: "Compares CPU usage.",
    source: "resources",
    alphaShare: 0,
    detail: "",
    sampleUnit: "readings",
    rules: {
      usage: {
        path: "cpu",
        severity: "change",
        finds: "CPU usage stays far above the previous release's at the same load",
      },
    },
  },
  visitors: {
    about: "Compares how many visitors reach each write and each page behind the sign-in.",
    source: "inspection",
    alphaShare: 0.1,
    detail: "requests per visitor",
    sampleUnit: "visitors",
    rules: {
      lostStep: {
        path: "visitors",
        isPerEndpoint: true,
        severity: "change",
        finds:
          "At most half as many visitors reach a write, in all browsers or in one; or any page behind the sign-in; or anything after their first page",
      },
      repeatedWrite: {
        path: "visitors",
        isPerEndpoint: true,
        severity: "change",
        finds: "Visitors are sent back to the sign-in form, or repeat a write and lose the page after it",
      },
      tooManyRequests: {
        path: "requests",
        severity: "change",
        finds: "A request loop, or eight times the requests per visitor and at least 64",
      },
    },
  },
  content: {
    about: "Examines sampled responses for lost JSON fields, errors in a body and failed rendering.",
    source: "inspection",
    alphaShare: 0.05,
    detail: "findings",
    sampleUnit: "sampled responses",
    rules: {},
  },
  protection: {
    about:
      "Examines sampled responses for lost access control, and for lost security, cache and indexing headers.",
    source: "inspection",
    alphaShare: 0.03,
    detail: "findings",
    sampleUnit: "sampled responses",
    rules: {},
  },
} as const satisfies Record<string, SignalDefinition>

export type SignalName = keyof typeof signalTable

export const signalNames = Object.keys(signalTable) as readonly SignalName[]

export const signalsFrom = (...sources: readonly SignalSource[]): readonly SignalName[] =>
  signalNames.filter((name) => sources.includes(signalTable[name].source))

/** The signal whose reference is the time before the release, so it also works during and after a bake. */
export const historyName = "history"

export const historySignal = {
  about: "Compares a region with the time before its latest release.",
  detail: "compared with the time before the release",
  sampleUnit: "requests",
  rules: {
    harm: {
      path: "",
      severity: "failure",
      finds:
        "A region is worse than before the release, and an experiment shows that the release is the cause",
    },
    leak: {
      path: "RESOURCE",
      severity: "failure",
      finds: "`memory`, `files` or `connections` keep growing far beyond the previous release's peak",
    },
    crashes: {
      path: "crashes",
      severity: "failure",
      finds: "A process keeps crashing, far more often than in earlier releases",
    },
  },
} as const satisfies Omit<SignalDefinition, "source" | "alphaShare">
