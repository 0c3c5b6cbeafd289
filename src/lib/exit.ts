/** Exit codes of all commands. They are stable; `immunity help exit-codes` lists them. */
export const exit = {
  ok: 0,
  broken: 1,
  usage: 2,
  config: 3,
  forbidden: 4,
  badEnd: 5,
  refused: 6,
  undecided: 7,
  running: 8,
  different: 9,
  noData: 10,
  skipped: 77,
  settings: 78,
  interrupted: 130,
} as const

export const exitMeanings: Readonly<Record<keyof typeof exit, string>> = {
  ok: "success",
  broken: "internal error, or the server is unreachable",
  usage: "invalid command or option",
  config: "immunity.yaml is invalid",
  forbidden: "missing token or permission",
  badEnd: "the rollout failed or is being rolled back; analyze: the canary is worse; compare: findings",
  refused: "refused by a rule such as a lock, or because the state has changed",
  undecided:
    "no decision yet: the rollout is held or waiting for an operator; analyze: inconclusive; compare: not explored",
  running: "still running when the timeout expired",
  different: "drift --exit-code: an instance was modified; verify, audit check: a record was modified",
  noData: "analyze: the metrics source has no data for the canary or the baseline",
  skipped: "skipped: this machine cannot run it",
  settings:
    "serve refused unsafe settings, such as a non-loopback address or a token file that others can read",
  interrupted: "interrupted",
}

/** Exits a command with a message and an exit code. `problem`: the server's error code, if it refused. */
export class Stop extends Error {
  readonly code: number
  readonly problem: string | undefined

  constructor(code: number, message: string, problem?: string) {
    super(message)
    this.code = code
    this.problem = problem
  }
}
