import { mapValues } from "./map-values.ts"

export type Threshold = {
  readonly value: number
  /** `time` is in milliseconds, and a `share` is a fraction. */
  readonly unit: "time" | "share" | "times" | "to 1" | "MB" | "requests" | "per minute" | "count"
  readonly meaning: string
  readonly reason: string
}

const threshold = (value: number, unit: Threshold["unit"], meaning: string, reason: string): Threshold => ({
  value,
  unit,
  meaning,
  reason,
})

const minutes = (count: number): number => count * 60_000

/** The numbers by which releases are judged, apart from the margins of single rules. The manual lists this table. */
export const thresholdTable = {
  evidence: {
    hint: threshold(3, "to 1", "Evidence that is a hint", "A hint costs only time, so little is needed."),
    sampledHint: threshold(
      9,
      "to 1",
      "The same for sampled responses",
      "A service has far more fields than endpoints.",
    ),
    suspicion: threshold(
      30,
      "to 1",
      "Evidence that makes a finding suspected",
      "Few of a service's endpoints reach it by chance.",
    ),
    sampledSuspicion: threshold(
      1_000,
      "to 1",
      "The same for sampled responses",
      "Optional fields often look changed by chance.",
    ),
    extension: threshold(
      2,
      "to 1",
      "Evidence against a metric that extends an inconclusive window",
      "Waiting is cheaper than a wrong promotion.",
    ),
    leaning: threshold(
      20,
      "to 1",
      "Evidence against a metric that forbids promoting an inconclusive release",
      "An equal release rarely reaches it.",
    ),
    checkedSamples: threshold(
      30,
      "count",
      "Samples from which an inconclusive metric is listed as checked",
      "It could have failed, although it has not proven the release healthy.",
    ),
    intervals: threshold(
      3,
      "count",
      "Intervals in which a fault must occur",
      "Requests of one moment fail together.",
    ),
    slowIntervals: threshold(
      6,
      "count",
      "The same for slow and abandoned requests",
      "A busy machine or a backup delays many requests in a row.",
    ),
  },
  warmth: {
    time: threshold(
      minutes(2),
      "time",
      "Age until which any instance may be cold",
      "Compilers, caches and pools have usually settled by then.",
    ),
    requests: threshold(
      300,
      "requests",
      "Requests until which an instance may be cold",
      "With little traffic, code paths stay cold for longer than any fixed time.",
    ),
    slowdown: threshold(
      1_000,
      "time",
      "Extra latency of a cold instance, unless the previous release needed more",
      "Users notice anything longer, whatever its cause.",
    ),
    longest: threshold(
      minutes(10),
      "time",
      "Age after which no instance is cold",
      "A longer start needs `compare.warmup`.",
    ),
    recheck: threshold(
      minutes(1),
      "time",
      "Time that a window stays open after a slowdown was put down to a cold start",
      "A lasting slowdown needs this long to show again.",
    ),
    cacheTime: threshold(
      minutes(6),
      "time",
      "Time for which growing memory may be a cache that is filling",
      "A cache levels off, and a leak does not.",
    ),
    cacheSize: threshold(
      512,
      "MB",
      "Growth that no cache explains",
      "Waiting any longer could exhaust the machine.",
    ),
  },
  resources: {
    sustained: threshold(
      minutes(2),
      "time",
      "Time for which memory must grow, or CPU usage stay high, during a rollout",
      "Start-up work and cycles of garbage collection are shorter.",
    ),
    lasting: threshold(
      minutes(10),
      "time",
      "Time for which a resource must grow to count as a failure",
      "Caches and pools fill sooner, or slow down.",
    ),
    growth: threshold(
      2,
      "times",
      "Tolerated growth, relative to the previous release's",
      "A rollback does not help with a leak that both releases have.",
    ),
    memory: threshold(
      48,
      "MB",
      "Growth of memory that is always tolerated",
      "Runtimes grow their heaps in steps.",
    ),
    files: threshold(
      200,
      "count",
      "Growth of open files that is always tolerated",
      "Uploads, logs and temporary files are opened on demand. Sockets are not counted.",
    ),
    connections: threshold(
      20,
      "count",
      "Growth of outgoing connections that is always tolerated",
      "Connection pools fill on demand.",
    ),
    cpuFactor: threshold(
      3,
      "times",
      "Tolerated CPU usage, relative to the previous release's at the same load",
      "One process is one sample, so no test is possible and the margin must be wide.",
    ),
    cpuSlack: threshold(
      0.05,
      "share",
      "Part of a core that is tolerated in addition",
      "The usage of a nearly idle process is mostly noise.",
    ),
  },
  harm: {
    perMinute: threshold(
      5,
      "per minute",
      "Failures that may always be risked",
      "A small service never collects enough requests to rule out fewer.",
    ),
    early: threshold(
      0.001,
      "share",
      "Requests that may be risked by ending a window early",
      "More time would bring more evidence.",
    ),
    atEnd: threshold(
      0.01,
      "share",
      "Requests that may be risked when a window ends inconclusively",
      "The alternative is to reject a release that shows no fault.",
    ),
    perWindow: threshold(
      25,
      "count",
      "Failures per window that may be risked in that case",
      "A short window must not be stricter than the default one.",
    ),
  },
  earlyEnd: {
    occurrences: threshold(
      4,
      "times",
      "How often a request as frequent as the budget must have been due on the canary",
      "It has then occurred with a probability of 98%.",
    ),
    withTraffic: threshold(
      45_000,
      "time",
      "Shortest window with traffic",
      "Logs, CPU usage and `history` need this long to give a hint.",
    ),
    thinTraffic: threshold(
      720,
      "per minute",
      "Requests in a region below which a window does not wait for the harm budget",
      "Even a full window gives the canary fewer than 1,000 requests, so verification by use has to decide.",
    ),
    withHint: threshold(
      90_000,
      "time",
      "Longest wait for a hint to be settled at such traffic",
      "A frequent fault becomes a suspicion in this time, and a rare one not even in the full window.",
    ),
    withWorkers: threshold(
      minutes(1),
      "time",
      "Shortest window for a release with workers",
      "Workers have work to do without any request.",
    ),
    workerStart: threshold(
      minutes(2),
      "time",
      "Longest wait for a worker to finish starting, before that window begins",
      "A worker with a backlog never becomes idle.",
    ),
    afterProof: threshold(
      15_000,
      "time",
      "Shortest later window, once one has ended early",
      "Only the added instances are new.",
    ),
    slowRequests: threshold(
      20,
      "requests",
      "Requests from which a slow endpoint must be shown not to be twice as slow",
      "Where latency varies widely, a slowdown gives no hint for a long time.",
    ),
  },
  usage: {
    verified: threshold(
      3,
      "requests",
      "Successful requests from which an endpoint is usual, and verified on a new release",
      "As many failures would have raised a suspicion.",
    ),
    enough: threshold(
      30,
      "requests",
      "Requests after which an endpoint is no longer compared with its record",
      "A fault that affects a quarter of them has usually shown by then.",
    ),
    period: threshold(
      minutes(14 * 24 * 60),
      "time",
      "Longest wait for an endpoint to be used",
      "It covers a holiday. Later, a fault is unlikely to be the release's.",
    ),
    occasion: threshold(
      minutes(1),
      "time",
      "Time in which a client's requests count as one",
      "People retry a form, and mistype a password several times in a row.",
    ),
    newError: threshold(
      10,
      "times",
      "Weight of a new error that is logged beside a failure",
      "A client's own mistake rarely logs an error that no earlier release has.",
    ),
    confirmation: threshold(
      20,
      "to 1",
      "Evidence from an experiment that confirms a suspicion",
      "Three failures on the release and three successes on the previous one reach it.",
    ),
    failedWrites: threshold(
      2,
      "requests",
      "Server errors in a row that raise a suspicion, if a write has never worked on the release; otherwise one more",
      "Each costs a user an attempt, and the experiment rules out a coincidence.",
    ),
    previousSuccesses: threshold(
      5,
      "requests",
      "Successes on the previous release after which one failure on a fresh instance confirms it",
      "It applies only if the release has failed every such request, and the previous one none. If the request has worked on the release before, the previous one gets up to twice as many.",
    ),
    repeatedReads: threshold(
      20,
      "requests",
      "Failed requests of one release that are repeated, at most one per endpoint and minute",
      "Each round makes the application handle up to eight further requests.",
    ),
    afterSharedRepeat: threshold(
      minutes(10),
      "time",
      "Time without a rollback by use after the previous release has failed a repeat",
      "A dependency is probably failing, and may fail one release more often by chance.",
    ),
    slow: threshold(
      512,
      "time",
      "Shortest response time that is slower than the record",
      "The machine may be busier than when the record was made.",
    ),
  },
  newErrors: {
    wait: threshold(
      minutes(1),
      "time",
      "Time from a new error or crash until its announcement",
      "An incident that explains it has usually raised a suspicion by then.",
    ),
    transientWait: threshold(
      minutes(3),
      "time",
      "The same for an error about a connection or a timeout, which must also occur three times",
      "Every release meets a restarting dependency now and then.",
    ),
    failures: threshold(
      7,
      "requests",
      "Failed requests beside a new error from which it is announced at once",
      "An experiment has usually decided by then, unless only some requests fail.",
    ),
    beforeRestart: threshold(
      3,
      "times",
      "Occurrences of a worker's new error, at separate times, after which the worker is restarted",
      "A restart cures a process whose connections are broken.",
    ),
    beforeSwap: threshold(
      7,
      "times",
      "Occurrences after which the previous release takes over, if they continue after the restart",
      "One job that fails five retries causes six.",
    ),
    shownFor: threshold(
      minutes(24 * 60),
      "time",
      "Time after its last occurrence for which the status shows it",
      "A nightly job fails only once a day.",
    ),
  },
  crashes: {
    failedStarts: threshold(
      3,
      "count",
      "Crashes after which a release that has not served yet, or a worker that has never started, has failed",
      "A single start can fail by chance.",
    ),
    loop: threshold(
      7,
      "count",
      "Crashes in a row, each within a minute of its start, that prove a crash loop",
      "One job that ends its worker in five retries causes six.",
    ),
    loopFor: threshold(
      minutes(1),
      "time",
      "Time for which such a loop must have lasted",
      "A database restarts sooner.",
    ),
    rounds: threshold(
      3,
      "count",
      "Rounds of crashes from which they recur",
      "Two incidents in a row happen to good releases.",
    ),
    interval: threshold(
      minutes(12),
      "time",
      "Average time between rounds up to which a clean record is enough, however short",
      "No application has always worked like that.",
    ),
    rare: threshold(
      minutes(12 * 60),
      "time",
      "Observed time for each earlier round in a record that counts as clean",
      "Every server has an incident now and then.",
    ),
    record: threshold(
      minutes(24 * 60),
      "time",
      "Time before the rollout from which the record is taken",
      "It includes the busiest hours and the nightly jobs.",
    ),
    evidence: threshold(
      10_000,
      "to 1",
      "Evidence that other crashes are more frequent than the record",
      "The test is repeated after every round.",
    ),
    factor: threshold(
      4,
      "times",
      "Their smallest rate, compared with the record",
      "Crashes follow the traffic, whose peak is several times its average.",
    ),
    coincidence: threshold(
      30_000,
      "time",
      "Time around a crash in which the failure of a service, or a crash of the previous release, explains it",
      "Each of them notices an outage at its next query or check.",
    ),
  },
  silence: {
    perRequest: threshold(
      2_000,
      "time",
      "Time in which the baseline's requests count as at most one that the canary missed",
      "A burst of requests is usually one visitor, who stays on one release.",
    ),
    inconclusive: threshold(
      3,
      "requests",
      "Missed requests that make a metric inconclusive",
      "The earlier evidence may be out of date.",
    ),
    noData: threshold(
      10,
      "requests",
      "Missed requests that leave a metric without data",
      "That happens by chance once in 20,000 times.",
    ),
  },
} satisfies Record<string, Record<string, Threshold>>

type Table = typeof thresholdTable
type Values = { readonly [Group in keyof Table]: { readonly [Name in keyof Table[Group]]: number } }

export const thresholds = mapValues<Record<string, Threshold>, Record<string, number>>(
  thresholdTable,
  (group) => mapValues(group, ({ value }) => value),
) as Values
