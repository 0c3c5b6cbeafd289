/** The `oom_score_adj` of work that can be repeated, so that the kernel kills it before anything that serves users. */
export const firstVictimScore = 1_000

/** The prefix of a command that has this score, like all of its children. */
export const firstVictim: readonly string[] = [
  "/bin/sh",
  "-c",
  `{ echo ${firstVictimScore} >/proc/self/oom_score_adj; } 2>/dev/null; exec "$@"`,
  "immunity",
]
