/** An operator's assessment of an automatic halt or rollback. `other`: the release was not the cause. */
export type LockOutcome = "bad" | "false-alarm" | "other"

/** What an operator may say about any release. `good` stands for `false-alarm` where there was no alarm. */
export const incidentFindings: readonly string[] = ["bad", "good", "false-alarm", "other"]
